import { deepEqual } from "@meridian/kube";
import { canonicalName } from "../names/dns-name.ts";
import type { PublishedPolicy } from "../policy/published-policy.ts";
import type { SlicedWork } from "../tasks/sliced-work.ts";
import { finish, type Steps } from "../tasks/steps.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import type { PeerDeclarations } from "./peer-declarations.ts";
import type { PeerOnlyHost } from "./peer-only-shards.ts";

/** What a sync reads and changes of the served peer-only hosts. All names are canonical. */
export interface SyncedHosts {
  get(host: string): Pick<PeerOnlyHost, "zone" | "policy"> | undefined;
  /** The served hosts of a zone that no local Gslb owns. */
  ofZone(zone: string): readonly string[];
  /** Whether no local Gslb owns a host. */
  readonly isPeerOnly: (host: string) => boolean;
  /** Whether a local Gslb is about to give a host up. */
  isLeaving(host: string): boolean;
  /** Whether a host is served only because a peer had not been polled for it. */
  isProvisional(host: string): boolean;
  /** @returns the hosts that fit the memory budget */
  admit(zone: string, hosts: ReadonlySet<string>): ReadonlySet<string>;
  byShard(hosts: Iterable<string>): readonly string[];
  adopt(
    host: string,
    declared: { readonly zone: string; readonly policy: PublishedPolicy | undefined },
  ): void;
  /** How many further steps a host counts as because of the addresses in its last plan. */
  extraSteps(host: string): number;
  withdraw(host: string): void;
}

export interface PeerOnlySyncOptions {
  readonly hosts: SyncedHosts;
  readonly declarations: PeerDeclarations;
  readonly zones: () => readonly string[];
  readonly tasks: TaskScope;
  readonly slices?: (() => SlicedWork) | undefined;
}

/** A sync continues in slices after this many steps, which is enough for about 100 hosts. */
const unslicedStepsMax = 200;

/** Adds, updates and withdraws the peer-only hosts of a zone, so that they match what its peers declare. */
export class PeerOnlySync {
  readonly #options: PeerOnlySyncOptions;
  readonly #dirtyZones = new Set<string>();
  /** The zones that have changed since their unfinished sync began. */
  readonly #outdatedZones = new Set<string>();
  #isPaused = false;

  constructor(options: PeerOnlySyncOptions) {
    this.#options = options;
  }

  /** Syncs a zone in a microtask, which batches the changes. */
  touch(zone: string): void {
    this.#dirtyZones.add(canonicalName(zone));
    if (this.#dirtyZones.size === 1) this.#schedule();
  }

  /** Postpones all syncs until `resume` is called. */
  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#schedule();
  }

  #schedule(): void {
    this.#options.tasks.start("sync hosts declared by peers", async () => {
      await Promise.resolve();
      if (this.#isPaused) return;
      const zones = [...this.#dirtyZones];
      this.#dirtyZones.clear();
      for (const each of zones) this.#start(each);
    });
  }

  /** Syncs a small zone at once. A large one continues in slices, and is synced again if it changes meanwhile. */
  #start(zone: string): void {
    const slices = this.#options.slices?.();
    // A queue of its own, so that the failover of many hosts does not wait for it.
    const job = `${zone}/peer-only sync`;
    if (slices?.afterwards(job, () => this.touch(zone)) === true) {
      this.#outdatedZones.add(zone);
      return;
    }
    this.#outdatedZones.delete(zone);
    const steps = this.#sync(zone);
    if (slices?.isRunning !== true) return finish(steps);
    for (let count = 0; count < unslicedStepsMax; count++) if (steps.next().done === true) return;
    slices.start(job, steps);
  }

  *#sync(zone: string): Steps {
    const { hosts, declarations, zones } = this.#options;
    const { isPeerOnly } = hosts;
    const isServed = (): boolean => zones().some((each) => canonicalName(each) === zone);
    const isCounted = (host: string): boolean => isPeerOnly(host) || hosts.isLeaving(host);
    const wasServed = isServed();
    const served = new Set(hosts.ofZone(zone));
    const mayStay = (host: string): boolean =>
      !hosts.isProvisional(host) || declarations.mayDeclare(zone, host);
    const unconfirmed = wasServed ? declarations.unconfirmedAmong(zone, served).filter(mayStay) : [];
    const declared = wasServed
      ? yield* declarations.hosts(zone, (host) => served.has(host) || isCounted(host))
      : new Set<string>();
    const admitted = hosts.admit(zone, new Set([...declared, ...unconfirmed].filter(isCounted)));
    const dropped = [...served].filter((host) => isPeerOnly(host) && !admitted.has(host));
    const isDeclaredAgain = (host: string): boolean =>
      this.#outdatedZones.has(zone) && !declared.has(host) && declarations.declares(zone, host);
    yield;
    // Between any two steps, a Gslb may claim a host, a peer may change its hosts, and the zone may be removed.
    for (const host of hosts.byShard(dropped)) {
      if (isPeerOnly(host) && hosts.get(host)?.zone === zone && !isDeclaredAgain(host)) hosts.withdraw(host);
      yield;
    }
    const policyOf = declarations.policies(zone);
    for (const host of hosts.byShard(admitted)) {
      const [known, policy] = [hosts.get(host), policyOf(host)];
      const isChanged =
        known?.zone === zone
          ? !deepEqual(policy ?? known.policy, known.policy)
          : declarations.declares(zone, host);
      if (isChanged && isPeerOnly(host) && isServed()) {
        hosts.adopt(host, { zone, policy });
        for (let left = hosts.extraSteps(host); left > 0; left--) yield;
      }
      yield;
    }
    // `PeerOnlyHosts.touchAll` misses a removed zone that has no hosts yet.
    if (wasServed && !isServed()) this.touch(zone);
    else if (!this.#outdatedZones.has(zone))
      yield* declarations.report(zone, [...admitted].filter(isPeerOnly).sort());
  }
}
