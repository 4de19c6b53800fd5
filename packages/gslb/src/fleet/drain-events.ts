import type { EventRecorder } from "@meridian/controller";
import { formatTime, objectKey, type ConfigMap } from "@meridian/kube";
import type { Logger } from "@meridian/runtime";
import type { Drain } from "../decide/traffic/traffic-state.ts";
import { zoneOf } from "../names/dns-name.ts";
import { parseDrainMove } from "../reports/drain-move.ts";
import { parseNameServerDrain } from "../reports/drain-object.ts";
import type { LocalFailback } from "../reports/failback-object.ts";
import { truncatedList } from "../text/phrases.ts";
import type { LocalDrain } from "./local-drains.ts";
import type { TrafficTracker } from "./traffic-tracker.ts";

export interface DrainEventsOptions {
  readonly fleet: Pick<TrafficTracker, "local" | "failbacks" | "zones" | "peersWithoutDrains">;
  readonly isKnownHost: (host: string) => boolean;
  readonly events: Pick<EventRecorder, "record">;
  readonly log: Logger;
}

interface DrainEvent {
  readonly object: ConfigMap;
  readonly type: "Normal" | "Warning";
  readonly reason: string;
  readonly message: string;
}

const listedHostsMax = 3;
/** An event's note can have 1,024 bytes. */
const messageLengthMax = 900;

/** Logs each drain that starts or ends, and records events on the drain and failback ConfigMaps of this cluster. */
export class DrainEvents {
  readonly #options: DrainEventsOptions;
  #recorded: ReadonlyMap<string, DrainEvent> = new Map();
  #active: ReadonlySet<string> = new Set();

  constructor(options: DrainEventsOptions) {
    this.#options = options;
  }

  /** Logs the changes since the last call, including those of drains that peers store. */
  log(): void {
    const { fleet, log } = this.#options;
    const drains = [...fleet.zones].flatMap(([zone, { active }]) =>
      active.map((drain) => `${describe(drain)} in zone ${zone}, by ${drain.source}`),
    );
    const active = new Set(drains);
    for (const drain of this.#active) if (!active.has(drain)) log.info("a drain has ended", { drain });
    for (const drain of active) if (!this.#active.has(drain)) log.info("a drain has started", { drain });
    this.#active = active;
  }

  /** Records events for the changes since the last call. */
  record(): void {
    const { local, failbacks } = this.#options.fleet;
    const idOf = ({ object, message }: DrainEvent): string => `${object.metadata.uid} ${message}`;
    const all = [...local.flatMap((each) => this.#eventsOf(each)), ...failbacks.flatMap(failbackEvents)];
    const current = new Map(all.map((event) => [idOf(event), event]));
    const byUid = new Map(local.map((each) => [each.object.metadata.uid, each]));
    for (const { object, reason } of this.#recorded.values()) {
      const { state, object: latest = object } = byUid.get(object.metadata.uid) ?? {};
      if (reason !== "DrainStarted" || state === "active") continue;
      const end =
        parseDrainMove(latest, Infinity).move.undrainMs === undefined
          ? "has expired"
          : "has ended, and the cluster has its full share again";
      const cause = state === undefined ? "was removed" : state === "expired" ? end : "is no longer valid";
      this.#emit({ object, type: "Normal", reason: "DrainEnded", message: `the drain ${cause}` });
    }
    for (const [id, event] of current) if (!this.#recorded.has(id)) this.#emit(event);
    this.#recorded = current;
  }

  #eventsOf(local: LocalDrain): readonly DrainEvent[] {
    const { object } = local;
    switch (local.state) {
      case "expired":
        return [];
      case "refused":
        return [
          {
            object,
            type: "Warning",
            reason: "DrainRefused",
            message: `the drain has no effect: ${local.problem}`,
          },
        ];
      case "active":
        return [
          { object, type: "Normal", reason: "DrainStarted", message: describe(local.drain) },
          ...this.#warningsOf(local.drain, object).map((message): DrainEvent => ({
            object,
            type: "Warning",
            reason: "DrainIncomplete",
            message,
          })),
        ];
    }
  }

  /** Why an active drain does not move traffic as it asks. */
  #warningsOf({ geoTag, hosts = [], until }: Drain, object: ConfigMap): readonly string[] {
    const { fleet, isKnownHost } = this.#options;
    const { zones, peersWithoutDrains } = fleet;
    const warnings = parseDrainMove(object, until).problems.map(
      (problem) => `the drain applies in full, not gradually: ${problem}`,
    );
    const { problem } = parseNameServerDrain(object);
    if (problem !== undefined) warnings.push(`the name server is not drained: ${problem}`);
    const outside = hosts.filter((host) => zoneOf(host, zones.keys()) === undefined);
    if (outside.length > 0)
      warnings.push(
        `data.hosts lists ${truncatedList(outside, listedHostsMax)}, outside the served zones; use hosts in ${[...zones.keys()].join(", ")}`,
      );
    const unknown = hosts.filter((host) => zoneOf(host, zones.keys()) !== undefined && !isKnownHost(host));
    if (unknown.length > 0)
      warnings.push(
        `data.hosts lists ${truncatedList(unknown, listedHostsMax)}, for which this cluster knows no Gslb; check the spelling, and name a wildcard host as *.DOMAIN`,
      );
    if (peersWithoutDrains.length > 0) warnings.push(ignoredDrainText(geoTag, peersWithoutDrains));
    const target = [...zones.values()]
      .flatMap(({ peers }) => peers)
      .find((peer) => peer.geoTag === geoTag && peer.isUp && typeof peer.report === "object");
    if (target?.isPolled === true && !target.sharesKey)
      warnings.push(
        `data.cluster is ${geoTag}, which does not share the peer key, so it and the clusters without the key still answer with its addresses; create the drain in ${geoTag}, or install the key there`,
      );
    return warnings;
  }

  #emit({ object, type, reason, message }: DrainEvent): void {
    const { events, log } = this.#options;
    const configMap = objectKey(object.metadata);
    const subject = reason === "FailbackRefused" ? "a failback request" : "a drain";
    if (type === "Warning")
      log.warn(`${subject} cannot be applied as written`, { configMap, problem: message });
    if (reason === "FailbackRequested") log.info("a failback was requested", { configMap, effect: message });
    events.record(object, { type, reason, message: message.slice(0, messageLengthMax) });
  }
}

/** Warns that some peers do not follow a drain of the cluster `geoTag`. */
export function ignoredDrainText(geoTag: string, peersWithoutDrains: readonly string[]): string {
  return `the DNS servers of ${peersWithoutDrains.join(", ")} still answer with the addresses of ${geoTag}, because k8gb and older Meridian versions ignore drains; upgrade them, or scale the application in ${geoTag} to zero`;
}

function failbackEvents(local: LocalFailback): readonly DrainEvent[] {
  const { object } = local;
  if (local.state === "expired") return [];
  if (local.state === "refused")
    return [
      {
        object,
        type: "Warning",
        reason: "FailbackRefused",
        message: `the request has no effect: ${local.problem}`,
      },
    ];
  const { hosts } = local.request;
  const message = `the request ends the running failback delays of ${hosts === undefined ? "all hosts" : truncatedList(hosts, listedHostsMax)}, once`;
  return [{ object, type: "Normal", reason: "FailbackRequested", message }];
}

/** Omits the share, so that the steps of a move cause no events. */
function describe({ geoTag, hosts, until, share, isRising }: Drain): string {
  const scope = hosts === undefined ? "all hosts" : truncatedList(hosts, listedHostsMax);
  const state = share === undefined ? "drained" : `being ${isRising ? "undrained" : "drained"} gradually`;
  return `${geoTag} is ${state} for ${scope} until ${until === undefined ? "the drain is removed" : formatTime(until)}`;
}
