import { textHash } from "../text/text-hash.ts";
import { stringsOf, txtData } from "./txt-data.ts";

/** A change of one host's local targets or policy. */
export interface RecentChange {
  readonly host: string;
  readonly namespace: string;
  /** Wall-clock milliseconds. Peers use it only to tell two changes of a host apart. */
  readonly at: number;
}

/** The label of the TXT record that lists the changes, for `liveName`. */
export const changesLabel = "changes";
/** This many fit into one UDP response. */
export const changesMax = 48;
/** Keeps one namespace from displacing the changes of all others. */
const changesPerNamespaceMax = 16;

/** Appends a change. It replaces the host's previous one, or else the oldest that is over a limit. */
export function withChange(changes: readonly RecentChange[], change: RecentChange): readonly RecentChange[] {
  const others = changes.filter(({ host }) => host !== change.host);
  const displaced = others
    .filter(({ namespace }) => namespace === change.namespace)
    .at(-changesPerNamespaceMax);
  return [...others.filter((each) => each !== displaced), change].slice(-changesMax);
}

/** One string per change: `<hash>.<time>`, in base 36. Anyone can query the record, so it does not name the hosts. */
export function changesText(changes: readonly RecentChange[]): string {
  return txtData(
    changes.map(({ host, at }) => `${textHash(host).toString(36)}.${Math.floor(at).toString(36).slice(-5)}`),
  );
}

/** The valid strings of `changesText`. */
export function changeEntries(text: string): readonly string[] {
  return stringsOf(text)
    .slice(-changesMax)
    .filter((entry) => /^\w{1,7}\.\w{1,5}$/.test(entry));
}

/** The hosts that the entries refer to. A hash collision only costs a query. */
export function changedHosts(entries: readonly string[], hosts: readonly string[]): readonly string[] {
  const hashes = new Set(entries.map((entry) => Number.parseInt(entry, 36)));
  return hosts.filter((host) => hashes.has(textHash(host)));
}
