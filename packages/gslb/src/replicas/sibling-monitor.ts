import type { Authority } from "@meridian/dns";
import { formatEndpoint, type Endpoint, type Runtime } from "@meridian/runtime";
import { localTargetsZone } from "../names/zone-names.ts";
import type { SerialStore } from "../publish/serial-store.ts";
import type { ZonePublisher } from "../publish/zone-publisher.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import type { ApiContact } from "./api-contact.ts";
import type { QueryReplica } from "./query-replica.ts";
import { replicaLabel, replicaText, type ReplicaState } from "./replica-state.ts";
import {
  comparisonStep,
  isCutOffAlone,
  isOutdated,
  type ComparisonInput,
  type SiblingComparison,
} from "./sibling-comparison.ts";
import type { SiblingIntroductions } from "./sibling-introductions.ts";

export interface SiblingMonitorOptions {
  readonly contact: Pick<ApiContact, "state" | "answeredProbeSentAtMs" | "probeNow">;
  readonly authority: Pick<Authority, "isMuted" | "zone">;
  readonly serials: Pick<SerialStore, "newest" | "on" | "off">;
  readonly tasks: Pick<TaskScope, "start" | "startLoop" | "signal">;
  readonly queryReplica: QueryReplica;
  readonly publisher: Pick<ZonePublisher, "setLive">;
  /** The served zones, in canonical form. */
  readonly zones: () => readonly string[];
  readonly contentOf: (zone: string) => Pick<ReplicaState, "view" | "hosts" | "answers" | "contacts">;
  /** The DNS endpoints of the other replicas, and of this one if no endpoint names its Pod. */
  readonly siblings: () => readonly Endpoint[];
  /** Makes every informer drop its watch and list again. */
  readonly relist: () => void;
  readonly introduceTo: SiblingIntroductions["introduceTo"];
}

interface SiblingZone {
  readonly zone: string;
  readonly server: Endpoint;
  comparison: SiblingComparison;
  isIntroducing?: boolean;
}

/** Three responses confirm a missed change, which must take less than a second. */
const intervalMs = 250;
/** A replica that starts from its snapshot answers only after its first queries have had this long. */
const firstComparisonMs = 500;
/** Introductions are repeated, because a replica that restarts forgets them. */
const introductionMs = 1_000;

/**
 * Mutes a replica while a sibling has newer data from the API server. A node that is cut off keeps passing the
 * load balancer's check, so only the replica itself can stop its outdated answers. It drops queries instead of returning an
 * error, because peers retry a timeout from another source port and so reach the sibling.
 */
export class SiblingMonitor {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: SiblingMonitorOptions;
  readonly #siblingZones = new Map<string, SiblingZone>();
  #isLost = false;
  #relistedAfterContactAtMs: number | undefined;
  #status: "starting" | "answering" | "outdated" = "starting";

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: SiblingMonitorOptions) {
    this.#runtime = runtime;
    this.#options = options;
  }

  /** Call it once the zones are served. */
  start(): void {
    const { clock } = this.#runtime;
    const { zones, publisher, serials, siblings, contact, authority, tasks } = this.#options;
    if (tasks.signal.aborted) return;
    serials.on("change", this.#publish);
    tasks.signal.addEventListener("abort", () => {
      serials.off("change", this.#publish);
      // After a reload, the record would claim contact for as long as the next operator waits for the API server.
      for (const zone of zones()) publisher.setLive(zone, replicaLabel, []);
    });
    authority.isMuted = contact.state.isRestored && siblings().length > 0;
    const answersFromMs = clock.monotonicMs() + (authority.isMuted ? firstComparisonMs : 0);
    tasks.startLoop("compare with other replicas", clock, async (signal) => {
      for (;;) {
        this.#publish();
        this.#logContact(contact.state.lostSeconds > 0);
        this.#updateSiblingZones();
        if (clock.monotonicMs() >= answersFromMs) this.#apply();
        await clock.sleep(intervalMs, signal);
      }
    });
  }

  stateOf(zone: string): ReplicaState {
    const { contact, serials, contentOf } = this.#options;
    return { ...contact.state, serial: serials.newest(zone), ...contentOf(zone) };
  }

  readonly #publish = (): void => {
    const { zones, publisher } = this.#options;
    for (const zone of zones()) publisher.setLive(zone, replicaLabel, [replicaText(this.stateOf(zone))]);
  };

  /** Each sibling and zone has its own loop, so that an unresponsive sibling delays no other. */
  #updateSiblingZones(): void {
    const { zones, siblings, tasks } = this.#options;
    const removed = new Set(this.#siblingZones.keys());
    for (const server of siblings())
      for (const zone of zones()) {
        const id = `${zone} ${formatEndpoint(server)}`;
        if (removed.delete(id)) continue;
        const siblingZone = { zone, server, comparison: {} };
        this.#siblingZones.set(id, siblingZone);
        tasks.start("query another replica", async (signal) => {
          while (this.#siblingZones.get(id) === siblingZone)
            await Promise.all([
              this.#compare(siblingZone, signal),
              this.#runtime.clock.sleep(intervalMs, signal),
            ]);
        });
      }
    for (const id of removed) this.#siblingZones.delete(id);
  }

  async #compare(siblingZone: SiblingZone, signal: AbortSignal): Promise<void> {
    const { queryReplica, authority, contact } = this.#options;
    const { zone, server } = siblingZone;
    const response = await queryReplica(zone, server, signal);
    const input: ComparisonInput = {
      own: this.stateOf(zone),
      sibling: typeof response === "string" ? undefined : response,
      servedSerial: authority.zone(localTargetsZone(zone))?.serial,
      contactAtMs: contact.answeredProbeSentAtMs,
      atMs: this.#runtime.clock.monotonicMs(),
    };
    siblingZone.comparison = comparisonStep(siblingZone.comparison, input);
    if (siblingZone.comparison.missed?.responses === 1) contact.probeNow();
    if (isCutOffAlone(siblingZone.comparison, input)) this.#relistOnce(input.contactAtMs);
    if (this.#status !== "starting") this.#apply();
    if (input.own.lostSeconds === 0 && (input.sibling?.lostSeconds ?? 0) > 0) this.#introduce(siblingZone);
  }

  /** A watch that resumed would replay the missed changes, and an outage that is long over would be served again. */
  #relistOnce(contactAtMs: number): void {
    if (this.#relistedAfterContactAtMs === contactAtMs) return;
    this.#relistedAfterContactAtMs = contactAtMs;
    this.#options.relist();
  }

  #introduce(siblingZone: SiblingZone): void {
    const { tasks, introduceTo } = this.#options;
    const { zone, server, isIntroducing = false } = siblingZone;
    if (isIntroducing) return;
    siblingZone.isIntroducing = true;
    tasks.start("introduce this replica", async (signal) => {
      await introduceTo(server, zone, signal);
      await this.#runtime.clock.sleep(introductionMs, signal);
      siblingZone.isIntroducing = false;
    });
  }

  #apply(): void {
    const { log } = this.#runtime;
    const { authority, contact } = this.#options;
    const { state } = contact;
    const newer = [...this.#siblingZones.values()].find(({ comparison }) => isOutdated(comparison, state));
    if (newer !== undefined && this.#status !== "outdated")
      log.error("another replica has newer data; dropping all DNS queries until this one has caught up", {
        replica: formatEndpoint(newer.server),
        zone: newer.zone,
        differs: newer.comparison.difference?.part ?? "serial",
      });
    else if (newer === undefined && this.#status === "outdated") log.info("answering DNS queries again");
    this.#status = newer === undefined ? "answering" : "outdated";
    authority.isMuted = newer !== undefined;
  }

  #logContact(isLost: boolean): void {
    if (isLost === this.#isLost) return;
    this.#isLost = isLost;
    if (isLost) this.#runtime.log.warn("the API server is unreachable; using the last known state");
    else this.#runtime.log.info("the API server is reachable again");
  }
}
