import { badRequest, type Json } from "@meridian/kube";
import { depthMax } from "./json-text.ts";

/** The operations of a JSON patch can nest values inside each other, which the limit for bodies does not see. */
export function withinDepthLimit(result: Json, target: Json): Json {
  const depth = depthOf(result);
  if (depth <= depthMax || depth <= depthOf(target)) return result;
  throw badRequest(`the patched object is nested deeper than ${depthMax} levels; use fewer levels`);
}

function depthOf(value: Json): number {
  const isCollection = (each: unknown): each is object => typeof each === "object" && each !== null;
  let depth = 0;
  for (let level: object[] = isCollection(value) ? [value] : []; level.length > 0; depth++)
    level = level.flatMap((each) => Object.values(each).filter(isCollection));
  return depth;
}
