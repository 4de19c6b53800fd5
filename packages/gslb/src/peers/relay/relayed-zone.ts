import { DnsError, isNewerSerial, Zone, type RecordSet } from "@meridian/dns";
import { addressFamilies } from "../../names/address-family.ts";
import { hostReportLabel } from "../../protocol/host-report.ts";
import { metadataName, publishedName } from "../../protocol/published-host.ts";
import type { Steps } from "../../tasks/steps.ts";
import type { HostRecords, TransferredView } from "../transferred-view.ts";
import { renamed } from "./relay-protocol.ts";

type ViewContent = Pick<TransferredView, "records" | "metadata" | "reports">;

const noContent: ViewContent = { records: new Map(), metadata: new Map(), reports: new Map() };

/** A peer's transferred view as a zone that can be transferred onwards. It is never served to ordinary queries. */
export class RelayedZone {
  readonly #origin: string;
  readonly #loadBalancedZone: string;
  #zone: Zone | undefined;
  /** The view's content when the zone was last updated. */
  #content = noContent;

  constructor(origin: string, loadBalancedZone: string) {
    this.#origin = origin;
    this.#loadBalancedZone = loadBalancedZone;
  }

  /** `undefined` until the first update has ended. */
  get current(): Zone | undefined {
    return this.#zone;
  }

  /**
   * Copies the view in the first step, and updates the zone to that content and `serial`. Only changed names are rebuilt, so
   * the zone can serve the change as an IXFR. Updates must not overlap.
   */
  *updateInSteps(view: ViewContent, serial: number): Steps {
    if (this.#zone?.serial === serial) return;
    const content = {
      records: new Map(view.records),
      metadata: view.metadata,
      reports: new Map(view.reports),
    };
    // After the peer has reset its serial, the IXFR history is useless.
    const kept = this.#zone && isNewerSerial(serial, this.#zone.serial) ? this.#zone : undefined;
    const zone = kept ?? this.#newZone();
    const contents = [];
    for (const change of this.#changes(kept ? this.#content : noContent, content)) {
      const prepared = zone.prepare(new Map([change]));
      const [problem] = prepared.problems;
      if (problem) throw new DnsError("BadZone", `cannot relay ${problem.owner}: ${problem.message}`);
      contents.push(...prepared.contents);
      yield;
    }
    yield* zone.replaceInSteps({ contents, problems: [] }, { serial });
    // The first serial need not be newer than the placeholder.
    if (kept === undefined) zone.load(new Map(), serial);
    this.#zone = zone;
    this.#content = content;
  }

  *#changes(before: ViewContent, after: ViewContent): Iterable<readonly [string, readonly RecordSet[]]> {
    for (const [host, records] of differences(before.records, after.records)) {
      const name = renamed(publishedName(host, this.#loadBalancedZone), this.#origin);
      yield [name, records === undefined ? [] : hostSets(name, records)];
    }
    const metadata = (label: string, data: readonly string[] | undefined): [string, RecordSet[]] => {
      const name = renamed(metadataName(label, this.#loadBalancedZone), this.#origin);
      return [name, data === undefined ? [] : [{ name, type: "TXT", ttl: 0, data }]];
    };
    for (const [label, data] of differences(before.metadata, after.metadata)) yield metadata(label, data);
    for (const [host, text] of differences(before.reports, after.reports))
      yield metadata(hostReportLabel(host), text === undefined ? undefined : [text]);
  }

  #newZone(): Zone {
    const soa = { mname: ".", rname: ".", serial: 0, refresh: 0, retry: 0, expire: 0, minimum: 0, ttl: 0 };
    return new Zone({ origin: this.#origin, soa, nameServers: [this.#loadBalancedZone], nameServerTtl: 0 });
  }
}

/** Yields the entries that were added or replaced, and `undefined` for those that were removed. */
function* differences<T>(
  before: ReadonlyMap<string, T>,
  after: ReadonlyMap<string, T>,
): Iterable<readonly [string, T | undefined]> {
  for (const [key, value] of after) if (before.get(key) !== value) yield [key, value];
  for (const key of before.keys()) if (!after.has(key)) yield [key, undefined];
}

function hostSets(name: string, records: HostRecords): readonly RecordSet[] {
  const { policyText, ttl = 0 } = records;
  return [
    ...addressFamilies.map((type) => ({ name, type, ttl, data: records[type] })),
    { name, type: "TXT", ttl, data: policyText === undefined ? [] : [policyText] },
  ].filter(({ data }) => data.length > 0);
}
