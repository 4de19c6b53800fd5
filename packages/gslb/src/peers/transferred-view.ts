import { isDeepStrictEqual } from "node:util";
import type { RecordSet, ZoneTransfer } from "@meridian/dns";
import type { AddressFamily } from "../names/address-family.ts";
import { canonicalName } from "../names/dns-name.ts";
import type { PublishedPolicy } from "../policy/published-policy.ts";
import { isHostReportLabel, reportedHost } from "../protocol/host-report.ts";
import { parsePublishedPolicy } from "../protocol/policy-text.ts";
import { metadataLabel, publishedHost, publishedName } from "../protocol/published-host.ts";
import type { Steps } from "../tasks/steps.ts";
import { hostRecordsBytes, textBytes } from "./view-cost.ts";

/** Immutable: a transfer that changes a host replaces its object. */
export interface HostRecords {
  readonly A: readonly string[];
  readonly AAAA: readonly string[];
  /** The TXT record's data and TTL. Absent if the peer publishes no policy for the host. */
  readonly policyText?: string | undefined;
  readonly ttl?: number | undefined;
}

export interface ViewChange {
  readonly hosts: ReadonlySet<string>;
  /** Whether a host was added or removed, or its policy changed. */
  readonly declaredHostsChanged: boolean;
  readonly metadataChanged: boolean;
}

/** The estimated memory of a view, and the hosts that it declares. */
export interface ViewSize {
  readonly bytes: number;
  /** The largest record sets that a transfer has changed, each of which is processed in one step. */
  readonly largest?: { readonly characters: number; readonly addresses: number };
  hosts(): Iterable<string>;
}

/** An AXFR or IXFR that returned records. */
export type ViewTransferContent = Extract<ZoneTransfer, { readonly kind: "whole" | "changes" }>;

/** A transfer that is ready to be applied. */
interface PreparedTransfer {
  /** The view's size afterwards. For an IXFR, it is an upper bound. */
  readonly size: ViewSize;
  commit(): ViewChange;
}

type Report = readonly [host: string, text: string];

const noRecords: HostRecords = { A: [], AAAA: [] };

/** One peer's view of one zone as it was last transferred, with its serial. */
export class TransferredView {
  readonly #zone: string;
  #hosts = new Map<string, HostRecords>();
  /** Hosts that are too long to be owner names in the view, keyed by the shortened name that replaces them. */
  readonly #longHosts = new Map<string, string>();
  #metadata: ReadonlyMap<string, readonly string[]> = new Map();
  /** The hosts' reports by host. They are kept apart from the other metadata, because there may be thousands. */
  readonly #reports = new Map<string, string>();
  /** The policy that was parsed last. The next host usually has the same. */
  #parsed: { policyText: string; ttl: number; policy: PublishedPolicy | undefined } | undefined;
  #serial: number | undefined;
  #bytes = { hosts: 0, reports: 0, metadata: 0 };

  constructor(zone: string) {
    this.#zone = zone;
  }

  /** `undefined` before the first transfer. */
  get serial(): number | undefined {
    return this.#serial;
  }

  /** The estimated memory of the view and of what is built from it. */
  get bytes(): number {
    return this.#bytes.hosts + this.#bytes.reports + this.#bytes.metadata;
  }

  /** The TXT records that do not describe a host, by the label of their name. See `metadataName`. */
  get metadata(): ReadonlyMap<string, readonly string[]> {
    return this.#metadata;
  }

  /** The records of each declared host. */
  get records(): ReadonlyMap<string, HostRecords> {
    return this.#hosts;
  }

  get reports(): ReadonlyMap<string, string> {
    return this.#reports;
  }

  reportText(host: string): string | undefined {
    return this.#reports.get(host);
  }

  /** Whether the peer has a Gslb for the host. */
  declares(host: string): boolean {
    return this.#hosts.has(host);
  }

  hosts(): IterableIterator<string> {
    return this.#hosts.keys();
  }

  policyText(host: string): string | undefined {
    return this.#hosts.get(host)?.policyText;
  }

  policy(host: string): PublishedPolicy | undefined {
    const { policyText, ttl = 0 } = this.#hosts.get(host) ?? noRecords;
    if (policyText === undefined) return undefined;
    if (this.#parsed?.policyText !== policyText || this.#parsed.ttl !== ttl)
      this.#parsed = { policyText, ttl, policy: parsePublishedPolicy(policyText, ttl) };
    return this.#parsed.policy;
  }

  /**
   * Prepares a transfer without changing the view. The result is valid until the view changes.
   *
   * @returns `undefined` if an IXFR does not match this view, which then needs an AXFR
   */
  *prepare(transfer: ViewTransferContent): Steps<PreparedTransfer | undefined> {
    const added = transfer.kind === "whole" ? transfer.sets : transfer.added;
    const longHosts = yield* this.#longHostsIn(added);
    const before = this.#hosts;
    const drafts = new Map<string, Draft>();
    const draftOf = (name: string): Draft | undefined => {
      const host = this.#hostOf(name, longHosts);
      if (host === undefined) return undefined;
      const known = drafts.get(host) ?? draft(transfer.kind === "whole" ? undefined : before.get(host));
      drafts.set(host, known);
      return known;
    };
    for (const set of transfer.kind === "changes" ? transfer.removed : []) {
      if (draftOf(set.name)?.remove(set) === false) return undefined;
      yield;
    }
    for (const set of added) {
      if (draftOf(set.name)?.add(set) === false) return undefined;
      yield;
    }

    const kept = transfer.kind === "whole" ? undefined : before;
    const bytes =
      kept === undefined ? { hosts: 0, reports: 0, metadata: 0 } : { ...this.#bytes, metadata: 0 };
    const removed = transfer.kind === "whole" ? [...before.keys()].filter((host) => !drafts.has(host)) : [];
    const hosts = new Set(removed);
    let declaredHostsChanged = removed.length > 0;
    const finished = new Map<string, HostRecords | undefined>();
    const share = recordSharer();
    const largest = { characters: 0, addresses: 0 };
    for (const [host, each] of drafts) {
      if (kept !== undefined && each.hasSeveralPolicies()) return undefined;
      const [previous, records] = [before.get(host), share(each.finish())];
      finished.set(host, records);
      const { A, AAAA, policyText = "" } = records ?? noRecords;
      largest.addresses = Math.max(largest.addresses, A.length, AAAA.length);
      largest.characters = Math.max(largest.characters, policyText.length);
      bytes.hosts += hostRecordsBytes(host, records) - hostRecordsBytes(host, kept?.get(host));
      if (!isSame(previous, records)) hosts.add(host);
      if (!isSameDeclaration(previous, records)) declaredHostsChanged = true;
      yield;
    }
    const metadata = yield* this.#metadataAfter(transfer);
    if (metadata === undefined) return undefined;
    const addedReports = this.#reportsIn(added);
    for (const [, text] of addedReports) {
      bytes.reports += textBytes(text);
      largest.characters = Math.max(largest.characters, text.length);
    }
    for (const data of metadata.values()) {
      for (const text of data) bytes.metadata += textBytes(text);
      largest.characters = Math.max(
        largest.characters,
        data.reduce((sum, text) => sum + text.length, 0),
      );
    }
    const size: ViewSize = {
      bytes: bytes.hosts + bytes.reports + bytes.metadata,
      largest,
      hosts: () =>
        [...new Map([...(kept ?? []), ...finished])].flatMap(([host, records]) => (records ? host : [])),
    };

    const commit = (): ViewChange => {
      // Apply an IXFR in place, so that its cost depends on the size of the change and not of the view.
      const after = kept ?? new Map<string, HostRecords>();
      for (const host of removed) this.#longHosts.delete(publishedName(host, this.#zone));
      for (const [name, host] of longHosts) this.#longHosts.set(name, host);
      for (const [host, records] of finished) {
        if (records !== undefined) after.set(host, records);
        else {
          after.delete(host);
          this.#longHosts.delete(publishedName(host, this.#zone));
        }
      }
      for (const host of this.#applyReports(transfer, addedReports)) hosts.add(host);
      this.#bytes = { ...bytes, reports: this.#bytes.reports };
      this.#hosts = after;
      this.#serial = transfer.soa.serial;
      const metadataChanged = !isDeepStrictEqual(metadata, this.#metadata);
      this.#metadata = metadata;
      return { hosts, declaredHostsChanged, metadataChanged };
    };
    return { size, commit };
  }

  /** @returns the hosts whose report may have changed */
  #applyReports(transfer: ViewTransferContent, added: readonly Report[]): readonly string[] {
    const removed = transfer.kind === "whole" ? [...this.#reports] : this.#reportsIn(transfer.removed);
    for (const [host] of removed) {
      this.#bytes.reports -= textBytes(this.#reports.get(host));
      this.#reports.delete(host);
    }
    for (const [host, text] of added) {
      this.#bytes.reports += textBytes(text) - textBytes(this.#reports.get(host));
      this.#reports.set(host, text);
    }
    return [...removed, ...added].map(([host]) => host);
  }

  #reportsIn(sets: readonly RecordSet[]): readonly Report[] {
    return sets.flatMap(({ name, type, data: [text = ""] }): Report[] => {
      const host = type === "TXT" ? reportedHost(text) : undefined;
      return host !== undefined && isHostReportLabel(metadataLabel(name, this.#zone) ?? "")
        ? [[host, text]]
        : [];
    });
  }

  /** @returns `undefined` if the transfer removes a missing record or adds an existing one */
  *#metadataAfter(transfer: ViewTransferContent): Steps<ReadonlyMap<string, readonly string[]> | undefined> {
    const metadata = new Map(transfer.kind === "whole" ? [] : this.#metadata);
    const { removed, added } = transfer.kind === "whole" ? { removed: [], added: transfer.sets } : transfer;
    for (const sets of [removed, added])
      for (const { name, type, data } of sets) {
        const label = type === "TXT" ? metadataLabel(name, this.#zone) : undefined;
        if (label === undefined || isHostReportLabel(label)) continue;
        const texts = new Set(metadata.get(label));
        for (const text of data) {
          const isAdded = sets === added;
          if (texts.has(text) === isAdded) return undefined;
          if (isAdded) texts.add(text);
          else texts.delete(text);
        }
        if (texts.size === 0) metadata.delete(label);
        else metadata.set(label, [...texts].sort());
        yield;
      }
    return metadata;
  }

  #hostOf(name: string, longHosts: ReadonlyMap<string, string>): string | undefined {
    const canonical = canonicalName(name);
    return publishedHost(name, this.#zone) ?? longHosts.get(canonical) ?? this.#longHosts.get(canonical);
  }

  *#longHostsIn(added: readonly RecordSet[]): Steps<ReadonlyMap<string, string>> {
    const longHosts = new Map<string, string>();
    for (const { name, type, data } of added) {
      yield;
      if (type !== "TXT" || publishedHost(name, this.#zone) !== undefined) continue;
      const host = publishedHost(name, this.#zone, data[0]);
      if (host !== undefined) longHosts.set(canonicalName(name), host);
    }
    return longHosts;
  }
}

/** A host's records while a transfer is being applied. */
interface Draft {
  /** @returns false if a record does not exist */
  remove(set: RecordSet): boolean;
  /** @returns false if a record already exists */
  add(set: RecordSet): boolean;
  hasSeveralPolicies(): boolean;
  /** Returns the resulting records, or `undefined` if none remain. */
  finish(): HostRecords | undefined;
}

function draft(records: HostRecords | undefined): Draft {
  const data = new Map<string, Set<string>>([
    ["A", new Set(records?.A)],
    ["AAAA", new Set(records?.AAAA)],
    ["TXT", new Set(records?.policyText === undefined ? [] : [records.policyText])],
  ]);
  let ttl = records?.ttl;
  const every = (set: RecordSet, take: (of: Set<string>, text: string) => boolean): boolean => {
    const of = data.get(set.type);
    // Ignore record types that a newer version may publish.
    return of === undefined || set.data.map((text) => take(of, text)).every((isTaken) => isTaken);
  };
  return {
    remove: (set) => every(set, (of, text) => of.delete(text)),
    add(set) {
      if (set.type === "TXT") ({ ttl } = set);
      return every(set, (of, text) => of.size !== of.add(text).size);
    },
    hasSeveralPolicies: () => data.get("TXT")!.size > 1,
    finish() {
      const [policyText] = data.get("TXT")!;
      const [A, AAAA] = [[...data.get("A")!], [...data.get("AAAA")!]];
      if (policyText === undefined && A.length + AAAA.length === 0) return undefined;
      return { A, AAAA, policyText, ttl };
    },
  };
}

/** Returns a function that saves memory by reusing the previous host's records if they are equal, and equal policy strings. */
function recordSharer(): (records: HostRecords | undefined) => HostRecords | undefined {
  const texts = new Map<string | undefined, string | undefined>();
  let last: HostRecords | undefined;
  return (records) => {
    if (records === undefined) return undefined;
    if (!isSame(last, records))
      last = {
        ...records,
        policyText: texts.getOrInsertComputed(records.policyText, () => records.policyText),
      };
    return last;
  };
}

function isSame(a: HostRecords | undefined, b: HostRecords | undefined): boolean {
  const isAlike = (family: AddressFamily): boolean => a?.[family].join() === b?.[family].join();
  return isSameDeclaration(a, b) && isAlike("A") && isAlike("AAAA");
}

function isSameDeclaration(a: HostRecords | undefined, b: HostRecords | undefined): boolean {
  return (a === undefined) === (b === undefined) && a?.policyText === b?.policyText && a?.ttl === b?.ttl;
}
