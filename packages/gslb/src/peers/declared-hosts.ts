import { addressFamilies } from "../names/address-family.ts";
import { nameLengthMax } from "../names/dns-name.ts";
import type { PublishedPolicy } from "../policy/published-policy.ts";
import { parsePublishedPolicy } from "../protocol/policy-text.ts";
import { publishedName } from "../protocol/published-host.ts";
import { NotifyThrottle } from "./notify-throttle.ts";
import { orderedServers } from "./peer-session-state.ts";
import type { SessionContext } from "./session-context.ts";

/** The TXT record by which a peer declares a host. */
interface Declaration {
  readonly policyText: string;
  readonly ttl: number;
}

type Lookup = Declaration | "missing" | "failed";

/** The delay before a host that the peer no longer declares is withdrawn. After that, only a transfer restores it. */
const removalDelayMs = 300_000;
/** Longer records are discarded, because a host's estimate for each peer does not cover them. */
const policyLengthMax = 2_048;
/** Declarations have their own queue, so that they do not delay the queries for targets. */
const parallelHosts = 16;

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
  readonly #queue = new Set<string>();
  /** By TTL and text. Thousands of hosts share a few policies. */
  readonly #policies = new Map<string, PublishedPolicy | undefined>();
  #workers = 0;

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
    if (!this.#polled.has(host)) return this.#context.transfer.view.policy(host);
    const declaration = this.#polled.get(host);
    if (declaration === undefined) return undefined;
    const { policyText, ttl } = declaration;
    return this.#policies.getOrInsertComputed(`${ttl} ${policyText}`, () =>
      parsePublishedPolicy(policyText, ttl),
    );
  }

  /** Whether `has` is known for this host even without a transfer. */
  isPolled(host: string): boolean {
    return this.#polled.has(host);
  }

  /** Whether a host's declaration has yet to be polled for the first time. */
  awaitsFirstPoll(host: string): boolean {
    return this.#isPolling && !this.#polled.has(host) && !this.#missingSince.has(host);
  }

  /** Queries a host's declaration in the background if transfers fail. Call it after the peer has answered for its targets. */
  poll(host: string): void {
    if (!this.#isPolling) return;
    this.#queue.add(host);
    if (this.#workers >= parallelHosts) return;
    this.#workers += 1;
    this.#context.tasks.start("peer declarations", () => this.#work().finally(() => (this.#workers -= 1)));
  }

  /** Forgets the hosts that are no longer tracked, except removed ones that the outdated view would bring back. */
  prune(): void {
    const { options, transfer } = this.#context;
    this.#policies.clear();
    for (const hosts of [this.#missingSince, this.#queue])
      for (const host of hosts.keys()) if (!options.views.has(host)) hosts.delete(host);
    for (const [host, declaration] of this.#polled) {
      const hidesView = declaration === undefined && transfer.view.declares(host);
      if (!options.views.has(host) && !hidesView) this.#polled.delete(host);
    }
  }

  /** Called when the view is up to date again, or the peer no longer authenticates. */
  clear(): void {
    for (const each of [this.#polled, this.#missingSince, this.#queue, this.#policies])
      if (each.size > 0) each.clear();
  }

  get #isPolling(): boolean {
    const { transfer, state } = this.#context;
    return transfer.failure !== undefined && state().fetch.mode !== "transfer";
  }

  async #work(): Promise<void> {
    for (const host of this.#queue) {
      this.#queue.delete(host);
      if (!this.#isPolling) continue;
      const found = await this.#lookUp(host);
      if (this.#isPolling && found !== "failed") this.#record(host, found);
    }
  }

  async #lookUp(host: string): Promise<Lookup> {
    const name = publishedName(host, this.#context.options.zone);
    const found = await this.#query(name);
    // A host with targets is declared, because `localtargets-` names never match a wildcard.
    if (typeof found === "string" || this.#hasTargets(host)) return found;
    // If the record is a wildcard host's, it is also returned for a child of this name, and for the wildcard beside it.
    const [child, sibling] = [`-.${name}`, `*${name.slice(name.indexOf("."))}`];
    for (const other of child.length <= nameLengthMax ? [child, sibling] : [sibling]) {
      const compared = await this.#query(other);
      if (compared === "failed") return compared;
      if (compared === "missing" || compared.policyText !== found.policyText) return found;
    }
    return "missing";
  }

  async #query(name: string): Promise<Lookup> {
    const { options, dnsClient, transfer, tasks, state } = this.#context;
    const key = transfer.sharedKey;
    if (key === undefined) return "failed";
    const verdict = await dnsClient.query({
      name,
      type: "TXT",
      servers: orderedServers(state()),
      deadlineMs: options.deadlineMs,
      signal: tasks.signal,
      key,
    });
    if (verdict.state !== "answered" || verdict.outcome === "referral") return "failed";
    const record = verdict.records.find(({ type }) => type === "TXT");
    return record === undefined ? "missing" : { policyText: record.data, ttl: record.ttl };
  }

  #hasTargets(host: string): boolean {
    const { views, geoTag } = this.#context.options;
    return addressFamilies.some((family) => views.lastRecorded({ host, family, geoTag })?.state === "fresh");
  }

  #record(host: string, found: Declaration | "missing"): void {
    if (found === "missing") {
      const nowMs = this.#context.runtime.clock.monotonicMs();
      if (this.awaitsFirstPoll(host)) this.#changes.trigger();
      const sinceMs = this.#missingSince.getOrInsertComputed(host, () => nowMs);
      if (nowMs - sinceMs >= removalDelayMs) this.#set(host, undefined);
      return;
    }
    this.#missingSince.delete(host);
    if (found.policyText.length <= policyLengthMax) this.#set(host, found);
  }

  #set(host: string, declaration: Declaration | undefined): void {
    const before = this.#polled.get(host);
    const isSame = before?.policyText === declaration?.policyText && before?.ttl === declaration?.ttl;
    if (isSame && this.#polled.has(host)) return;
    this.#polled.set(host, declaration);
    this.#changes.trigger();
  }
}
