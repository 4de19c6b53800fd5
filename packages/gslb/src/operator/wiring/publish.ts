import type { Runtime } from "@meridian/runtime";
import { OccupiedMemory } from "../../budget/occupied-memory.ts";
import { readIndexedEndpoint, type IndexedEndpoint } from "../../publish/indexed-endpoint.ts";
import { ZonePublisher } from "../../publish/zone-publisher.ts";
import type { TaskScope } from "../../tasks/task-scope.ts";
import type { OperatorOptions } from "../options.ts";
import type { Sources } from "../sources.ts";
import { assembleChallenges } from "./acme.ts";
import type { Signing } from "./keys.ts";
import type { Reconcilers } from "./reconcile.ts";

interface Inputs
  extends
    Pick<
      Sources,
      | "cache"
      | "budget"
      | "endpointAdmission"
      | "events"
      | "peers"
      | "members"
      | "servedZones"
      | "recordProblems"
      | "serials"
    >,
    Reconcilers {
  readonly tasks: TaskScope;
  readonly signing: Pick<Signing, "signedZones">;
}

/** Builds the zone publisher and subscribes it to the zones and the plans. */
export function assemblePublisher(
  runtime: Runtime,
  options: Pick<OperatorOptions, "config" | "authority" | "dnsClient">,
  inputs: Inputs,
): ZonePublisher {
  const { config, authority, dnsClient } = options;
  const { cache, endpointAdmission, peers, servedZones, gslbs, peerOnlyHosts } = inputs;
  // Planned records take precedence over the stored DNSEndpoint, which is written later.
  const read = (key: string): IndexedEndpoint | undefined => {
    const planned = peerOnlyHosts.read(key) ?? gslbs.read(key);
    if (planned === undefined)
      return endpointAdmission === undefined ? readIndexedEndpoint(key, cache) : endpointAdmission.read(key);
    endpointAdmission?.release(key);
    return planned;
  };
  const challenges = assembleChallenges(runtime, config, inputs);
  const publisher = new ZonePublisher(runtime, {
    authority,
    dnsClient,
    store: inputs.serials,
    peers,
    events: inputs.events,
    problems: inputs.recordProblems,
    tasks: inputs.tasks,
    signed: inputs.signing.signedZones,
    geoTag: config.geoTag,
    geoTags: inputs.members.geoTags,
    nameServerPrefix: config.nameServerPrefix,
    nameServerTtlSeconds: config.nameServerTtlSeconds,
    notify: config.notify,
    answerModes: config.answerModes,
    challenges,
    read,
    memory: inputs.budget && new OccupiedMemory(inputs.budget),
  });

  servedZones.on("serve", (zone) => publisher.setZone(zone));
  servedZones.on("remove", (zone) => publisher.removeZone(zone));
  servedZones.on("nameServers", (zone, names) => publisher.setNameServers(zone, names));
  gslbs.on("records", (key) => publisher.touch(key));
  publisher.on("indexed", ({ key, records }) => {
    // An outdated plan may be followed by one that lacks the hosts.
    if (peerOnlyHosts.isHandingOver && records === gslbs.read(key)?.source.records)
      peerOnlyHosts.handOver(records);
  });
  inputs.budget?.on("change", (kind, key) => kind === "DNSEndpoint" && publisher.enqueue(key));
  peerOnlyHosts.on("records", (key) => publisher.touch(key));
  challenges.on("change", () => publisher.scheduleFlush());
  challenges.on("metadata", (zone, label, data) => publisher.setMetadata(zone, label, data));
  peers.on("authenticated", (session) => publisher.notifyPeer(session));
  return publisher;
}
