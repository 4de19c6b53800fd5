import { EventEmitter } from "node:events";
import type { Clock } from "@meridian/runtime";
import type { HostStanding } from "../decide/decide-host.ts";
import { delaySecondsOf } from "../decide/traffic/failback.ts";
import { whileDeleted, type HostState } from "../decide/traffic/standing.ts";
import { canonicalName } from "../names/dns-name.ts";
import type { PublishedPolicy } from "../policy/published-policy.ts";
import { hostReportText } from "../protocol/host-report.ts";
import type { RetainedAddresses } from "./retained-addresses.ts";
import type { StandingStore } from "./standing-store.ts";

/** A Gslb that is applied again within this time continues its failback delay. */
const deletedLifetimeMs = 7 * 86_400_000;
/** The limit on stored hosts that no cluster declares, which the memory budget does not count. */
const unusedHostsMax = 2_000;

interface HostStatesEvents {
  /** A host's report has changed. The text is `undefined` if it no longer has one. */
  report: [host: string, text: string | undefined];
}

/** Stores and publishes what each decision says about its host's standing. Hosts are given in any form, and returned canonical. */
export class HostStates extends EventEmitter<HostStatesEvents> {
  readonly #clock: Pick<Clock, "now">;
  readonly #store: Pick<StandingStore, "get" | "set" | "names" | "isOverruled">;
  readonly #retained: RetainedAddresses | undefined;
  readonly #reports = new Map<string, string>();
  /** The failback delay in seconds of each served host that has one. */
  readonly #delays = new Map<string, number>();
  /** The stored hosts that no cluster declares, oldest first. */
  readonly #unused = new Set<string>();
  #longestDelaySeconds: number | undefined = 0;

  constructor(
    clock: Pick<Clock, "now">,
    store: Pick<StandingStore, "get" | "set" | "names" | "isOverruled">,
    retained?: RetainedAddresses,
  ) {
    super();
    this.#clock = clock;
    this.#store = store;
    this.#retained = retained;
  }

  /** The report of each host that has one. */
  get reports(): ReadonlyMap<string, string> {
    return this.#reports;
  }

  get delayedHosts(): readonly string[] {
    return [...this.#delays.keys()];
  }

  /** 0 if no host has a failback delay. */
  get longestDelaySeconds(): number {
    return (this.#longestDelaySeconds ??= [...this.#delays.values()].reduce((a, b) => Math.max(a, b), 0));
  }

  get(host: string): HostState | undefined {
    const name = canonicalName(host);
    const state = this.#store.get("host", name);
    return state && this.#store.isOverruled("host", name) ? { ...state, isOverruled: true } : state;
  }

  set(host: string, standing: HostStanding, policy: PublishedPolicy | undefined): void {
    const name = canonicalName(host);
    this.#unused.delete(name);
    this.#set(name, standing, policy);
  }

  #set(name: string, { state, reportText }: HostStanding, policy: PublishedPolicy | undefined): void {
    const stored = state && { ...state, isOverruled: undefined };
    this.#store.set("host", name, this.#retained?.admit(name, stored, () => this.get(name)) ?? stored);
    this.#setDelay(name, delaySecondsOf(policy));
    if (reportText === this.#reports.get(name)) return;
    if (reportText === undefined) this.#reports.delete(name);
    else this.#reports.set(name, reportText);
    this.emit("report", name, reportText);
  }

  /** Called when a host has lost its Gslb. Only its phase is kept, for a limited time. */
  release(host: string): void {
    const now = this.#clock.now();
    const { own, event = 0, deletedAt = now } = this.get(host) ?? {};
    if (own?.phase === undefined || deletedAt < now - deletedLifetimeMs) return this.set(host, {}, undefined);
    const state = { own, event, deletedAt };
    const standing = { state, reportText: hostReportText(host, whileDeleted(state, {})) };
    const name = canonicalName(host);
    this.#set(name, standing, undefined);
    this.#unused.add(name);
    if (this.#unused.size > unusedHostsMax) this.set(this.#unused.values().next().value!, {}, undefined);
  }

  /** Releases each stored host that is not in use, which also removes those that were deleted long ago. */
  releaseUnused(isInUse: (host: string) => boolean): void {
    const now = this.#clock.now();
    const unused = this.#store
      .names("host")
      .filter((host) => !isInUse(host))
      .map((host) => ({ host, deletedAt: this.get(host)?.deletedAt ?? now }));
    for (const { host } of unused.sort((a, b) => a.deletedAt - b.deletedAt)) this.release(host);
  }

  #setDelay(host: string, seconds: number | undefined): void {
    if (seconds === this.#delays.get(host)) return;
    if (seconds === undefined) this.#delays.delete(host);
    else this.#delays.set(host, seconds);
    this.#longestDelaySeconds = undefined;
  }
}
