import { canonicalName } from "../../names/dns-name.ts";
import type { DnsEndpointRecord } from "../../resources/dns-endpoint.ts";
import type { StoredHost } from "../host-records.ts";
import type { HostCheck } from "./health-check-plan.ts";
import { checkFailures, type CheckVerdict } from "./health-check-state.ts";
import type { HealthHistory } from "./health-history.ts";
import { isWithdrawnEverywhere } from "./outside-verdicts.ts";

const prefixes = {
  failure: "failing-",
  outsideFailure: "outside-failing-",
  outsideWithdrawal: "withdrawn-from-outside",
  baseline: "min-ready-baseline-",
  certificate: "certificate-verified",
} as const;

const noHistory: HealthHistory = {
  failures: new Map(),
  isFailingEverywhere: false,
  outsideFailures: new Set(),
  isWithdrawnEverywhere: false,
  hadCertificate: false,
  baselines: new Map(),
};

type Label = readonly [name: string, value: string];

export function healthHistory({ answers, published }: StoredHost): HealthHistory {
  const labels = healthLabels(answers);
  if (labels.length === 0) return noHistory;
  const under = (prefix: string): readonly Label[] =>
    labels.flatMap(([name, value]) =>
      name.startsWith(prefix) ? [[name.slice(prefix.length), value] as const] : [],
    );
  const failures = under(prefixes.failure).map(([address, value]): [string, CheckVerdict] => [
    address,
    { state: "failing", cause: checkFailures.find((each) => each === value) ?? "no response" },
  ]);
  const outsideFailures = new Set(under(prefixes.outsideFailure).map(([address]) => address));
  return {
    failures: new Map(failures),
    isFailingEverywhere: failures.length > 0 && published.length === 0,
    outsideFailures,
    isWithdrawnEverywhere: under(prefixes.outsideWithdrawal).length > 0,
    hadCertificate: under(prefixes.certificate).length > 0,
    baselines: new Map(
      under(prefixes.baseline).flatMap(([key, value]) => (/^\d+$/.test(value) ? [[key, Number(value)]] : [])),
    ),
  };
}

interface HostHealthFacts {
  readonly host: string;
  readonly check?: HostCheck;
  readonly services: readonly {
    readonly namespace: string;
    readonly name: string;
    readonly baseline?: number;
  }[];
}

/** Stores the history in the labels of a host's own records, in place of what was stored before. */
export function withHealthLabels(
  records: readonly DnsEndpointRecord[],
  { host, check, services }: HostHealthFacts,
  stored: StoredHost,
): readonly DnsEndpointRecord[] {
  const current: Label[] = services.flatMap(({ namespace, name, baseline }) =>
    baseline === undefined ? [] : [[`${prefixes.baseline}${namespace}/${name}`, String(baseline)] as const],
  );
  for (const { address, state, cause = "", outside } of check?.addresses ?? []) {
    if (state === "failing") current.push([`${prefixes.failure}${address}`, cause]);
    if (outside?.isFailing === true) current.push([`${prefixes.outsideFailure}${address}`, "true"]);
  }
  if (check && isWithdrawnEverywhere(check.addresses)) current.push([prefixes.outsideWithdrawal, "true"]);
  if (check?.hadCertificate === true) current.push([prefixes.certificate, "true"]);
  // A load balancer that is being replaced has no address for a while, and the next one must still pass first.
  if (check?.addresses.length === 0) current.push(...inheritedLabels(stored));
  if (current.length === 0 && healthLabels(records).length === 0) return records;
  return records.map((record) => {
    if (canonicalName(record.dnsName ?? "") !== canonicalName(host)) return record;
    const others = Object.entries(record.labels ?? {}).filter((label) => !isHealthLabel(label));
    return { ...record, labels: Object.fromEntries([...others, ...current]) };
  });
}

/** A tenant can store any labels, and the budget does not count those of addresses that are gone. */
const inherited = { countMax: 64, lengthMax: 128 };

function inheritedLabels({ answers }: StoredHost): readonly Label[] {
  const labels = healthLabels(answers).filter(
    ([name, value]) => name.length + value.length <= inherited.lengthMax,
  );
  return allPrefixes
    .filter((prefix) => prefix !== prefixes.baseline)
    .flatMap((prefix) => labels.filter(([name]) => name.startsWith(prefix)).slice(0, inherited.countMax));
}

function healthLabels(records: readonly DnsEndpointRecord[]): readonly Label[] {
  return records.flatMap(({ labels }) => Object.entries(labels ?? {}).filter(isHealthLabel));
}

const allPrefixes = Object.values(prefixes);

function isHealthLabel([name]: Label): boolean {
  return allPrefixes.some((prefix) => name.startsWith(prefix));
}
