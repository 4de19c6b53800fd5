import { isNewerSerial, Zone, type RecordSet } from "@meridian/dns";
import { addressFamilies } from "../../names/address-family.ts";
import { hostReportLabel } from "../../protocol/host-report.ts";
import { metadataName, publishedName } from "../../protocol/published-host.ts";
import type { HostRecords, TransferredView } from "../transferred-view.ts";
import { renamed } from "./relay-protocol.ts";

/** A peer's transferred view as a zone that can be transferred onwards. It is never served to ordinary queries. */
export class RelayedZone {
  readonly #origin: string;
  readonly #loadBalancedZone: string;
  #zone: Zone | undefined;
  /** The view's content when the zone was last updated. */
  #hosts: ReadonlyMap<string, HostRecords> = new Map();
  #metadata: TransferredView["metadata"] = new Map();
  #reports: TransferredView["reports"] = new Map();

  constructor(origin: string, loadBalancedZone: string) {
    this.#origin = origin;
    this.#loadBalancedZone = loadBalancedZone;
  }

  /** Returns the zone with the view's content and serial. Only changed names are rebuilt, which also yields the IXFR. */
  update(view: Pick<TransferredView, "records" | "metadata" | "reports">, serial: number): Zone {
    if (this.#zone?.serial === serial) return this.#zone;
    // After the peer has reset its serial, the IXFR history is useless.
    if (this.#zone === undefined || !isNewerSerial(serial, this.#zone.serial)) this.#zone = this.#reset();
    const changes = new Map<string, readonly RecordSet[]>();
    for (const [host, records] of differences(this.#hosts, view.records)) {
      const name = renamed(publishedName(host, this.#loadBalancedZone), this.#origin);
      changes.set(name, records === undefined ? [] : hostSets(name, records));
    }
    const setMetadata = (label: string, data: readonly string[] | undefined): void => {
      const name = renamed(metadataName(label, this.#loadBalancedZone), this.#origin);
      changes.set(name, data === undefined ? [] : [{ name, type: "TXT", ttl: 0, data }]);
    };
    for (const [label, data] of differences(this.#metadata, view.metadata)) setMetadata(label, data);
    for (const [host, text] of differences(this.#reports, view.reports))
      setMetadata(hostReportLabel(host), text === undefined ? undefined : [text]);
    this.#zone.load(changes, serial);
    this.#hosts = new Map(view.records);
    this.#metadata = view.metadata;
    this.#reports = new Map(view.reports);
    return this.#zone;
  }

  #reset(): Zone {
    this.#hosts = new Map();
    this.#metadata = new Map();
    this.#reports = new Map();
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
