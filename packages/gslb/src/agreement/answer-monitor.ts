import { WorkSlices } from "@meridian/dns";
import { deepEqual, findCondition } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import { backgroundClock } from "@meridian/runtime/internal";
import type { ClusterCache } from "../cache/cluster-cache.ts";
import { pollingIntervalMs } from "../config/operator-config.ts";
import { describeDifference } from "../decide/describe-difference.ts";
import type { Difference } from "../decide/difference.ts";
import type { TrafficTracker } from "../fleet/traffic-tracker.ts";
import { canonicalName } from "../names/dns-name.ts";
import type { PeerViews } from "../peers/peer-views.ts";
import type { ZonePublisher } from "../publish/zone-publisher.ts";
import type { Steps } from "../tasks/steps.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { counted } from "../text/phrases.ts";
import { childPaths, hostId } from "./answer-tree.ts";
import { DigestClient, type DigestClientOptions, type DigestClientInputs } from "./digest-client.ts";
import { digestLabel, digestRecords, type ClusterIdentity } from "./digest-records.ts";
import type { LastingDifferences } from "./lasting-differences.ts";
import { LocalAnswers, type LocalAnswersInputs } from "./local-answers.ts";
import { ZoneAgreement } from "./zone-agreement.ts";

interface Inputs extends DigestClientInputs, LocalAnswersInputs {
  readonly views: Pick<PeerViews, "on">;
  readonly fleet: Pick<TrafficTracker, "on">;
  readonly differences: LastingDifferences;
  readonly tasks: TaskScope;
  readonly publisher: Pick<ZonePublisher, "claimsAt" | "claimsOf" | "setLive" | "on">;
  readonly cache: ClusterCache;
}

interface MonitoredZone {
  readonly agreement: ZoneAgreement;
  /** In monotonic milliseconds. */
  readonly startedAtMs: number;
  isReporting?: boolean;
  /** As last published. */
  identity?: ClusterIdentity;
}

const roundMs = 3_000;
/** How long the differences from before a restart are kept while hosts that keep changing leave a zone unsettled. */
const settleMsMax = 60_000;

/** Publishes the digests of this cluster's answers, compares them with the peers', and reports the differences that last. */
export class AnswerMonitor {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: DigestClientOptions;
  readonly #inputs: Inputs;
  readonly #answers: LocalAnswers;
  readonly #client: DigestClient;
  readonly #zones = new Map<string, MonitoredZone>();

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: DigestClientOptions, inputs: Inputs) {
    const { gslbs, peerOnlyHosts, views, fleet, servedZones, differences, publisher, tasks } = inputs;
    this.#runtime = runtime;
    this.#options = options;
    this.#inputs = inputs;
    this.#answers = new LocalAnswers(runtime.clock, inputs);
    this.#client = new DigestClient(options, inputs, tasks.signal);
    publisher.on("served", (key) => this.#answers.touch(key));
    servedZones.on("change", () => this.#touchEndpoints());
    views.on("change", (host) => {
      if (peerOnlyHosts.has(host)) this.#answers.touchHost(host);
    });
    fleet.on("change", (_zone, hosts) => {
      for (const host of hosts === "all" ? peerOnlyHosts.hosts : hosts) this.#answers.touchHost(host);
    });
    servedZones.on("remove", (zone) => {
      this.#zones.delete(canonicalName(zone));
      differences.delete(canonicalName(zone));
    });
    differences.on("change", (hosts) => {
      if (hosts === "all") gslbs.enqueueAll();
      else for (const host of hosts) gslbs.enqueueHost(host);
    });
    // These conditions may be left over from before a restart.
    differences.on("known", () => {
      for (const [key, { plan }] of gslbs.plans)
        if (findCondition(plan.status.conditions, "AnswersAgree")?.status === "False")
          gslbs.controller.enqueue(key);
    });
  }

  /** The digest of this replica's answers in a zone, as of the last round. */
  digest(zone: string): number {
    return this.#answers.tree(zone).digest("");
  }

  /** Call it once the zones are served. */
  start(): void {
    this.#touchEndpoints();
    this.#inputs.tasks.startLoop("publish and compare answers", this.#runtime.clock, (signal) =>
      this.#run(signal),
    );
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { clock } = this.#runtime;
    const { servedZones, peers, tasks } = this.#inputs;
    while (!signal.aborted) {
      await this.#answers.update(signal);
      for (const zone of new Set(servedZones.zones.map(canonicalName))) {
        // It may have been removed while another zone was published.
        if (!servedZones.zones.some((each) => canonicalName(each) === zone)) continue;
        const monitored = this.#monitored(zone);
        await this.#publish(zone, monitored);
        tasks.start("compare answers", async () => {
          const geoTags = peers.sessions(zone).map(({ geoTag }) => geoTag);
          await monitored.agreement.compare(geoTags, clock.monotonicMs());
          // An older report must not end after a newer one.
          if (monitored.isReporting === true) return;
          monitored.isReporting = true;
          const reported = new WorkSlices(backgroundClock(clock)).finish(this.#report(zone, monitored));
          await reported.finally(() => (monitored.isReporting = false));
        });
      }
      await clock.sleep(roundMs, signal);
    }
  }

  /** No event names the peer-only hosts that were restored at startup, or the plain DNSEndpoints of a new zone. */
  #touchEndpoints(): void {
    for (const key of this.#inputs.cache.endpoints.lister.keys()) this.#answers.touch(key);
  }

  #monitored(zone: string): MonitoredZone {
    return this.#zones.getOrInsertComputed(zone, () => {
      const agreement = new ZoneAgreement({
        clock: this.#runtime.clock,
        zone,
        geoTag: this.#options.config.geoTag,
        tree: this.#answers.tree(zone),
        fetch: (geoTag, path) => this.#client.fetch(zone, geoTag, path),
        lagMs: (peer, difference) => this.#lagMs(zone, peer, difference),
        zoneCount: () => this.#zones.size,
      });
      return { agreement, startedAtMs: this.#runtime.clock.monotonicMs() };
    });
  }

  /** Without NOTIFY, any change can take a polling interval to arrive. A polled peer's health can also if one is lost. */
  #lagMs(zone: string, peer: string, { cause }: Difference): number {
    const { config } = this.#options;
    const session = this.#inputs.peers.sessions(zone).find(({ geoTag }) => geoTag === peer);
    const mayLag = !config.notify || (cause === "Unexplained" && session?.contact.mode !== "copy");
    return mayLag ? pollingIntervalMs(config) : 0;
  }

  async #publish(zone: string, monitored: MonitoredZone): Promise<void> {
    const { cache, servedZones, publisher } = this.#inputs;
    // The UID of the ZoneDelegation is in every replica's cache, and differs between clusters.
    const uid = cache.zones.lister.get(servedZones.holder(zone) ?? "")?.metadata.uid;
    const before = monitored.identity;
    const identity =
      uid === undefined ? before : { geoTag: this.#options.config.geoTag.toLowerCase(), id: hostId(uid) };
    if (identity === undefined) return;
    monitored.identity = identity;
    const tree = this.#answers.tree(zone);
    const paths = new Set(tree.takeChanged());
    if (!deepEqual(identity, before)) paths.add("");
    // A zone that was removed and added again has lost its records.
    if (before === undefined)
      for (const path of childPaths("").flatMap((child) => [child, ...childPaths(child)]))
        if (tree.digest(path) !== 0) paths.add(path);
    const slices = new WorkSlices(backgroundClock(this.#runtime.clock));
    // Children first, so that a peer that follows a new digest finds the new nodes below it.
    for (const path of [...paths].sort((a, b) => b.length - a.length)) {
      const node = { ...tree.node(path), ...(path === "" && { identity }) };
      publisher.setLive(zone, digestLabel(path), path === "" || node.digest !== 0 ? digestRecords(node) : []);
      await slices.pause();
    }
  }

  *#report(zone: string, monitored: MonitoredZone): Steps {
    const { agreement, identity, startedAtMs } = monitored;
    const { clock, log } = this.#runtime;
    const { differences } = this.#inputs;
    if (identity === undefined) return;
    const isStarting = !differences.zones.has(zone) && clock.monotonicMs() - startedAtMs < settleMsMax;
    if (isStarting && !agreement.isSettled(identity)) return;
    const found = yield* agreement.differences(identity);
    if (this.#zones.get(zone) !== monitored) return;
    const before = differences.zones.get(zone)?.summary;
    yield* differences.setInSteps(zone, found);
    for (const difference of found.summary) {
      const { peer, cause, hostCount } = difference;
      if (before?.some((each) => each.peer === peer && each.cause === cause) === true) continue;
      const { message } = describeDifference(difference, counted(hostCount, "host"));
      log.warn("clusters give different answers", { zone, peer, cause, reason: message });
    }
  }
}
