import type { AddressFamily, FamilyTargets } from "../names/address-family.ts";
import { isGeoTag } from "../names/geo-tag.ts";
import type { InheritedSettings } from "../policy/policy-setting.ts";
import { listItemsMax, shortTag } from "../policy/setting-values.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { preferPrivate } from "./answer-limit.ts";
import type { Decision } from "./decision.ts";
import { answeredClusters, answeredTargets, decisionFor } from "./strategy.ts";

// A record's targets are all the addresses that anyone may get. These labels tell the DNS server who gets which.

type Labels = Readonly<Record<string, string>>;

/** The addresses of some percentage of the answers. */
export interface AnswerPart {
  readonly percent: number;
  readonly targets: readonly string[];
}

/** Set during a gradual move, such as `70:192.0.2.1,198.51.100.1 30:198.51.100.1`. */
export const sharesLabel = "meridian-shares";
/** In the same form, the answers for internal clients. */
export const internalLabel = "meridian-internal";
/** Set if the clusters of a priority group take turns, although the strategy is not `roundRobin`. */
export const rotateLabel = "meridian-rotate";
/** These two keep the last valid value of their annotation across restarts. */
export const onlyClustersLabel = "meridian-only-clusters";
export const addressFilterLabel = "meridian-address-filter";
/** The name that the host may become an alias of, so that conflicting records are reported before an outage. */
export const fallbackNameLabel = "meridian-fallback-name";

export function partLabels(decision: Decision, family: AddressFamily): Labels {
  const textOf = (whole: Decision, targetsOf: (step: Decision) => FamilyTargets): string =>
    partsText(
      (whole.steps ?? [{ percent: 100, targets: whole.targets }]).map(({ percent, targets }) => ({
        percent,
        targets: targetsOf({ ...whole, targets })[family],
      })),
    );
  const external = decisionFor(decision, "external");
  return {
    ...(external.steps && { [sharesLabel]: textOf(external, answeredTargets) }),
    ...(decision.audiences && { [internalLabel]: textOf(decision.audiences.internal, internalTargets) }),
  };
}

/** What internal clients get: each cluster's private addresses, or its public ones for a family in which it has none. */
export function internalTargets(decision: Decision): FamilyTargets {
  if (decision.fallback?.mode === "fallback") return decision.fallback.targets;
  const of = (family: AddressFamily): readonly string[] =>
    [...answeredClusters(decision).values()].flatMap(({ [family]: all }) => preferPrivate(all));
  return { A: [...new Set(of("A"))], AAAA: [...new Set(of("AAAA"))] };
}

/** Each part has at least 1% of the answers. */
const partsMax = 100;

/** The parts that have addresses. `undefined` if the label is not set. */
export function partsIn(labels: Labels, name: string): readonly AnswerPart[] | undefined {
  return labels[name]?.split(" ", partsMax).flatMap((text) => {
    const [, percent, targets] = /^(\d{1,3}):(.+)$/.exec(text) ?? [];
    return targets === undefined ? [] : { percent: Number(percent), targets: targets.split(",") };
  });
}

/** Removes addresses from the weight labels and the parts. A label that is left with none goes too. */
export function withoutAddressLabels(labels: Labels, shouldRemove: (address: string) => boolean): Labels {
  return Object.fromEntries(
    Object.entries(labels).flatMap(([name, value]) => {
      if (name.startsWith("weight-")) return shouldRemove(value) ? [] : [[name, value]];
      if ((name !== sharesLabel && name !== internalLabel) || value === "") return [[name, value]];
      const text = partsText(
        partsIn(labels, name)!.map((part) => ({
          ...part,
          targets: part.targets.filter((each) => !shouldRemove(each)),
        })),
      );
      return text === "" ? [] : [[name, text]];
    }),
  );
}

function partsText(parts: readonly AnswerPart[]): string {
  return parts
    .flatMap(({ percent, targets }) => (targets.length === 0 ? [] : `${percent}:${targets.join()}`))
    .join(" ");
}

/** The last valid settings in a Gslb's records. */
export function storedSettings(records: readonly DnsEndpointRecord[] = []): InheritedSettings {
  const listIn = (name: string): readonly string[] | undefined =>
    records
      .find(({ labels }) => labels?.[name])
      ?.labels?.[name]?.split(",", listItemsMax)
      .map(shortTag);
  return {
    lastOnlyClusters: listIn(onlyClustersLabel)?.filter(isGeoTag),
    lastAddressFilter: listIn(addressFilterLabel),
  };
}
