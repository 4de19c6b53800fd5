import { parseChoice, parseNumber } from "@meridian/runtime";
import {
  failbackDelayAnnotation,
  failoverOrderAnnotation,
  fallbackAddressesAnnotation,
  minReadyAnnotation,
  weightsAnnotation,
  whenAllDownAnnotation,
} from "../../resources/gslb-annotations.ts";
import { familyOf, isUnconnectable, splitFamilies, type FamilyTargets } from "../address-family.ts";
import { AnnotationReader, parseSeconds } from "../annotation-reader.ts";
import { isGeoTag, isSameTag } from "../geo-tag.ts";
import type { MinReady } from "../health/health.ts";
import type { Strategy } from "../strategy.ts";

/** What to answer when no cluster is healthy, instead of nothing. */
export type WhenAllDown =
  | { readonly mode: "last-healthy" | "all" }
  | { readonly mode: "fallback"; readonly addresses: FamilyTargets };

/** The part of a Gslb's policy that annotations set. A field is absent if its feature is off. */
export interface TrafficSettings {
  /** For a manual failback it is the maximum, which is the closest that earlier versions can follow. */
  readonly failbackDelaySeconds?: number;
  readonly isFailbackManual?: boolean;
  readonly whenAllDown?: WhenAllDown;
  readonly minReady?: MinReady;
}

export const weightMax = 1000;
export const failbackDelaySecondsMax = 86_400;
/** Keeps the policy that is published for each host small. */
export const listItemsMax = 64;

/**
 * Adds the failover order or the weights from annotations to the strategy in the spec.
 *
 * @param geoTags the known clusters, which an annotation may name in any case
 */
export function annotatedStrategy(
  reader: AnnotationReader,
  strategy: Strategy,
  geoTags: readonly string[],
): Strategy {
  const spelled = (tag: string): string => geoTags.find((known) => isSameTag(known, tag)) ?? tag;
  if (strategy.type !== "failover") reader.forbid(failoverOrderAnnotation, needsType("failover", strategy));
  if (strategy.type !== "roundRobin") reader.forbid(weightsAnnotation, needsType("roundRobin", strategy));
  switch (strategy.type) {
    case "failover": {
      const rule = "a comma-separated list of distinct geo tags, for example eu,za,us";
      const order = reader.read(failoverOrderAnnotation, rule, parseFailoverOrder)?.map(spelled);
      return order === undefined ? strategy : { type: "failover", primaryGeoTag: order[0]!, order };
    }
    case "roundRobin": {
      if (strategy.weight !== undefined) {
        reader.forbid(weightsAnnotation, "spec.strategy.weight is set; remove one of the two");
        return strategy;
      }
      const rule = `a comma-separated list of geotag=weight with weights from 0 to ${weightMax}, for example eu=5,us=3`;
      const weights = reader.read(weightsAnnotation, rule, parseWeights);
      if (weights === undefined) return strategy;
      return {
        type: "roundRobin",
        weight: Object.fromEntries(weights.map(([tag, weight]) => [spelled(tag), weight])),
      };
    }
    case "geoip":
      return strategy;
  }
}

export function trafficSettings(reader: AnnotationReader, strategy: Strategy): TrafficSettings {
  const failback = readFailbackDelay(reader, strategy);
  const whenAllDown = readWhenAllDown(reader);
  const minReady = reader.read(
    minReadyAnnotation,
    "a number of endpoints or a percentage from 1% to 100%, for example 3 or 50%",
    parseMinReady,
  );
  return {
    ...failback,
    ...(whenAllDown && { whenAllDown }),
    ...(minReady && { minReady }),
  };
}

export function parseFailoverOrder(text: string): readonly string[] | undefined {
  const tags = listOf(text);
  return tags !== undefined && areDistinctTags(tags) ? tags : undefined;
}

/** Parses IP addresses that a client can connect to. They are sorted, so that their order is no difference in policy. */
export function parseAddresses(text: string): FamilyTargets | undefined {
  const addresses = listOf(text);
  const isValid = addresses?.every((each) => familyOf(each) !== undefined && !isUnconnectable(each)) === true;
  if (!isValid) return undefined;
  const { A, AAAA } = splitFamilies(addresses).targets;
  return { A: A.toSorted(), AAAA: AAAA.toSorted() };
}

function readFailbackDelay(reader: AnnotationReader, strategy: Strategy): TrafficSettings | undefined {
  if (strategy.type !== "failover") {
    reader.forbid(failbackDelayAnnotation, needsType("failover", strategy));
    return undefined;
  }
  const delay = reader.read(
    failbackDelayAnnotation,
    "whole seconds up to 24h, for example 90s or 5m, or manual",
    (text) =>
      parseChoice(text, ["manual"] as const) ?? parseSeconds(text, { min: 0, max: failbackDelaySecondsMax }),
  );
  if (delay === "manual") return { failbackDelaySeconds: failbackDelaySecondsMax, isFailbackManual: true };
  return delay === undefined || delay === 0 ? undefined : { failbackDelaySeconds: delay };
}

/** Fallback addresses alone select the mode `fallback`. */
function readWhenAllDown(reader: AnnotationReader): WhenAllDown | undefined {
  const modes = ["empty", "last-healthy", "all", "fallback"] as const;
  const mode = reader.read(whenAllDownAnnotation, `one of ${modes.join(", ")}`, (text) =>
    parseChoice(text, modes),
  );
  if (mode !== undefined && mode !== "fallback") {
    reader.forbid(fallbackAddressesAnnotation, `${whenAllDownAnnotation} is ${mode}; set that to fallback`);
    return mode === "empty" ? undefined : { mode };
  }
  if (mode === "fallback" && !reader.has(fallbackAddressesAnnotation))
    reader.forbid(whenAllDownAnnotation, `fallback requires ${fallbackAddressesAnnotation}; add it`);
  const rule = `a comma-separated list of up to ${listItemsMax} unicast IP addresses, for example 192.0.2.9,2001:db8::9`;
  const addresses = reader.read(fallbackAddressesAnnotation, rule, parseAddresses);
  return addresses && { mode: "fallback", addresses };
}

function parseWeights(text: string): readonly (readonly [geoTag: string, weight: number])[] | undefined {
  const items = listOf(
    text
      .split(/[=:]/)
      .map((part) => part.trim())
      .join("="),
  );
  const weights = (items ?? []).flatMap((item) => {
    const [tag = "", value = "", ...rest] = item.split("=");
    const weight = parseNumber(value, { min: 0, max: weightMax });
    return weight === undefined || rest.length > 0 ? [] : [[tag, weight] as const];
  });
  return weights.length === items?.length && areDistinctTags(weights.map(([tag]) => tag))
    ? weights
    : undefined;
}

function areDistinctTags(tags: readonly string[]): boolean {
  return tags.every(isGeoTag) && new Set(tags.map((tag) => tag.toLowerCase())).size === tags.length;
}

function parseMinReady(text: string): MinReady | undefined {
  const isShare = text.endsWith("%");
  const value = parseNumber(isShare ? text.slice(0, -1).trim() : text, {
    min: 1,
    max: isShare ? 100 : 1_000_000,
  });
  return value === undefined ? undefined : { value, unit: isShare ? "percent" : "endpoints" };
}

/** Splits at commas and whitespace. Brackets, quotes and dashes are dropped, so a YAML or JSON list in a string works. */
function listOf(text: string): readonly string[] | undefined {
  const items = text
    .replaceAll(/["']/g, "")
    .split(/[\s,[\]{}]+/)
    .filter((item) => item !== "" && item !== "-");
  return items.length === 0 || items.length > listItemsMax ? undefined : items;
}

function needsType(type: Strategy["type"], actual: Strategy): string {
  return `it requires the strategy ${type}, not ${actual.type}; remove it or change the strategy`;
}
