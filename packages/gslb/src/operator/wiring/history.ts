import { whileWaiting, type Runtime } from "@meridian/runtime";
import { GraceEndpoints } from "../../grace/grace-endpoints.ts";
import { HistoryRecorder } from "../../history/history-recorder.ts";
import { HistoryStore } from "../../history/history-store.ts";
import { TrafficMeter } from "../../history/traffic-meter.ts";
import { zoneOf } from "../../names/dns-name.ts";
import type { ZonePublisher } from "../../publish/zone-publisher.ts";
import { historyName } from "../../state/stored-history.ts";
import type { TaskScope } from "../../tasks/task-scope.ts";
import { counted, truncatedList } from "../../text/phrases.ts";
import type { OperatorOptions } from "../options.ts";
import type { Sources } from "../sources.ts";
import type { Reconcilers } from "./reconcile.ts";

/** The parts that record what has happened. No answer depends on them. */
export interface History {
  readonly recorder: HistoryRecorder;
  readonly store: HistoryStore;
  readonly meter: TrafficMeter;
  /** Call it once the zones are served. */
  start(): void;
}

interface Inputs extends Sources, Reconcilers {
  readonly tasks: TaskScope;
  readonly publisher: ZonePublisher;
}

const namedHostsMax = 3;
const leaderlessMsMax = 60_000;

export function assembleHistory(
  runtime: Runtime,
  { client, config, authority, hostname }: OperatorOptions,
  inputs: Inputs,
): History {
  const { cache, events, leadership, servedZones, tasks } = inputs;
  const { geoTag, podNamespace: namespace } = config;
  const recorder = new HistoryRecorder(runtime.clock, { ...inputs, geoTag });
  const store = new HistoryStore(runtime, { client, namespace, recorder, leadership });
  const clusterOf = (address: string): string | undefined => recorder.owners.get(address);
  const meter = new TrafficMeter(runtime, { client, namespace, authority, hostname, clusterOf });
  const graceEndpoints = new GraceEndpoints(runtime, { ...inputs, client, namespace });

  // There may be no leader to record a removal, for example while a restarted replica waits for the Lease.
  let unrecorded: { readonly record: () => void; readonly at: number } | undefined;
  recorder.on("removed", (hosts) => {
    const names = truncatedList(hosts, namedHostsMax);
    runtime.log.warn("hosts are no longer served", { hosts: names, count: hosts.length });
    // The Gslb is usually gone, and so may be its namespace.
    const zone = cache.zones.lister.get(servedZones.holder(zoneOf(hosts[0]!, servedZones.zones) ?? "") ?? "");
    const subject = zone ?? {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { namespace, name: historyName },
    };
    const message = `${geoTag} has stopped serving ${counted(hosts.length, "host")}: ${names}`;
    const record = (): void => events.record(subject, { type: "Warning", reason: "HostRemoved", message });
    if (leadership.isLeading) record();
    else unrecorded = { record, at: runtime.clock.now() };
  });
  leadership.on("elected", () => {
    if (unrecorded !== undefined && runtime.clock.now() - unrecorded.at < leaderlessMsMax)
      unrecorded.record();
    unrecorded = undefined;
  });

  return {
    recorder,
    store,
    meter,
    start() {
      tasks.startLoop("record the history", runtime.clock, (signal) => recorder.run(signal));
      tasks.start("store the history", async (signal) => {
        await whileWaiting(recorder.started, signal);
        await store.run(signal);
      });
      tasks.start("measure the traffic", (signal) => meter.run(signal));
      tasks.start("publish the answers of deleted Gslbs", (signal) => graceEndpoints.run(signal));
    },
  };
}
