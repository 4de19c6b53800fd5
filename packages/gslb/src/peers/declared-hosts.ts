import { addressFamilies } from "../names/address-family.ts";
import { nameLengthMax } from "../names/dns-name.ts";
import type { PublishedPolicy } from "../policy/published-policy.ts";
import { parsePublishedPolicy } from "../protocol/policy-text.ts";
import { publishedName } from "../protocol/published-host.ts";
import { NotifyThrottle } from "./notify-throttle.ts";
import { orderedServers } from "./peer-session-state.ts";
import type { SessionContext } from "./session-context.ts";

interface TextRecord {
  readonly data: string;
  readonly ttl: number;
}

interface Declaration {
  readonly policyText: string;
  readonly ttl: number;
  readonly policy: PublishedPolicy | undefined;
}

/** A withdrawn host is not discovered again without a transfer, so a Gslb that is recreated within this time keeps it. */
const removalDelayMs = 300_000;
/** Longer policies are not polled, because the peer's memory limit does not cover them. */
const policyLengthMax = 512;

/**
 * The hosts that a peer declares, and their policies. They come from its transferred view. While transfers fail, the declarations
 * of the tracked hosts are polled, so that a replica with an outdated view and one without any agree about them.
 */
export class DeclaredHosts {
  readonly #context: SessionContext;
  readonly #changes: NotifyThrottle;
  /** Overrides the view. `undefined` means that the peer does not declare the host. */
  readonly #polled = new Map<string, Declaration | undefined>();
  /** In monotonic milliseconds. */
  readonly #missingSince = new Map<string, number>();
  /** The next host usually has the same. */
  #last: Declaration | undefined;

  constructor(context: SessionContext) {
    const { runtime, options, tasks } = context;
    this.#context = context;
    this.#changes = new NotifyThrottle(runtime.clock, () => options.onEvent?.("declaredHostsChange"));
    tasks.signal.addEventListener("abort", () => this.#changes.close());
  }

  has(host: string): boolean {
    if (this.#polled.has(host)) return this.#polled.get(host) !== undefined;
    return this.#context.transfer.view.declares(host);
  }

  hosts(): readonly string[] {
    const transferred = [...this.#context.transfer.view.hosts()];
    if (this.#polled.size === 0) return transferred;
    return [...new Set([...transferred, ...this.#polled.keys()])].filter((host) => this.has(host));
  }

  policyText(host: string): string | undefined {
    if (this.#polled.has(host)) return this.#polled.get(host)?.policyText;
    return this.#context.transfer.view.policyText(host);
  }

  policy(host: string): PublishedPolicy | undefined {
    if (this.#polled.has(host)) return this.#polled.get(host)?.policy;
    return this.#context.transfer.view.policy(host);
  }

  /** Whether `has` is known for this host even without a transfer. */
  isPolled(host: string): boolean {
    return this.#polled.has(host);
  }

  /** Queries a host's declaration if transfers fail. Call it after the peer has answered for the host's targets. */
  async poll(host: string): Promise<void> {
    if (!this.#isPolling) return;
    const name = publishedName(host, this.#context.options.zone);
    const record = await this.#query(name);
    if (record === "failed") return;
    // A wildcard supplies no `localtargets-` names.
    const isMissing =
      record === undefined || (!this.#hasTargets(host) && (await this.#isOfWildcard(name, record)));
    if (!this.#isPolling || isMissing === "failed") return;
    if (record === undefined || isMissing) return this.#onMissing(host);
    this.#missingSince.delete(host);
    if (record.data.length <= policyLengthMax) this.#set(host, this.#declaration(record.data, record.ttl));
  }

  /** Forgets the hosts that are no longer tracked, except removed ones that the outdated view would bring back. */
  prune(): void {
    const { options, transfer } = this.#context;
    for (const host of this.#missingSince.keys())
      if (!options.views.has(host)) this.#missingSince.delete(host);
    for (const [host, declaration] of this.#polled) {
      const hidesView = declaration === undefined && transfer.view.declares(host);
      if (!options.views.has(host) && !hidesView) this.#polled.delete(host);
    }
  }

  /** Called when the view is up to date again, or the peer no longer authenticates. */
  clear(): void {
    this.#polled.clear();
    this.#missingSince.clear();
  }

  get #isPolling(): boolean {
    const { transfer, state } = this.#context;
    return transfer.failure !== undefined && state().fetch.mode !== "transfer";
  }

  /** A wildcard host's record is returned for any name below it that does not exist, including the children of this name. */
  async #isOfWildcard(name: string, { data }: TextRecord): Promise<boolean | "failed"> {
    const [child, sibling] = [`-.${name}`, `*${name.slice(name.indexOf("."))}`];
    // The child alone would also match a wildcard host below this name.
    for (const other of child.length <= nameLengthMax ? [child, sibling] : [sibling]) {
      const record = await this.#query(other);
      if (record === "failed") return record;
      if (record?.data !== data) return false;
    }
    return true;
  }

  async #query(name: string): Promise<TextRecord | "failed" | undefined> {
    const { options, dnsClient, transfer, tasks, state } = this.#context;
    const verdict = await dnsClient.query({
      name,
      type: "TXT",
      servers: orderedServers(state()),
      deadlineMs: options.deadlineMs,
      signal: tasks.signal,
      key: transfer.sharedKey,
    });
    if (verdict.state !== "answered" || verdict.outcome === "referral") return "failed";
    return verdict.records.find(({ type }) => type === "TXT");
  }

  #onMissing(host: string): void {
    const nowMs = this.#context.runtime.clock.monotonicMs();
    const sinceMs = this.#missingSince.get(host) ?? nowMs;
    this.#missingSince.set(host, sinceMs);
    if (nowMs - sinceMs >= removalDelayMs) this.#set(host, undefined);
  }

  #hasTargets(host: string): boolean {
    const { views, geoTag } = this.#context.options;
    return addressFamilies.some((family) => views.lastRecorded({ host, family, geoTag })?.state === "fresh");
  }

  #declaration(policyText: string, ttl: number): Declaration {
    if (this.#last?.policyText !== policyText || this.#last.ttl !== ttl)
      this.#last = { policyText, ttl, policy: parsePublishedPolicy(policyText, ttl) };
    return this.#last;
  }

  #set(host: string, declaration: Declaration | undefined): void {
    const before = this.#polled.get(host);
    const isSame = before?.policyText === declaration?.policyText && before?.ttl === declaration?.ttl;
    if (isSame && this.#polled.has(host)) return;
    this.#polled.set(host, declaration);
    this.#changes.trigger();
  }
}
