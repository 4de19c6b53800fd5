import { parseNumber } from "@meridian/runtime";
import type { AnnotationReader } from "../../policy/annotation-reader.ts";
import { minReadyAnnotation } from "../../resources/gslb-annotations.ts";
import type { MinReady } from "./health.ts";

export function readMinReady(reader: AnnotationReader): MinReady | undefined {
  const rule = "a number of endpoints or a percentage from 1% to 100%, for example 3 or 50%";
  return reader.read(minReadyAnnotation, rule, parseMinReady);
}

function parseMinReady(text: string): MinReady | undefined {
  const isShare = text.endsWith("%");
  const value = parseNumber(isShare ? text.slice(0, -1).trim() : text, {
    min: 1,
    max: isShare ? 100 : 1_000_000,
  });
  return value === undefined ? undefined : { value, unit: isShare ? "percent" : "endpoints" };
}
