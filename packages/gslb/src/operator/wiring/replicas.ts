import type { NotifyHandler } from "@meridian/dns";
import type { Runtime } from "@meridian/runtime";
import type { AnswerMonitor } from "../../agreement/answer-monitor.ts";
import { canonicalName } from "../../names/dns-name.ts";
import type { ZonePublisher } from "../../publish/zone-publisher.ts";
import { ApiContact } from "../../replicas/api-contact.ts";
import { dnsServiceIn, expectedReplicasIn } from "../../replicas/dns-replicas.ts";
import { NotifyForwarder } from "../../replicas/notify-forwarder.ts";
import { ReplicaSurvey } from "../../replicas/replica-survey.ts";
import { SiblingIntroductions } from "../../replicas/sibling-introductions.ts";
import { SiblingMonitor } from "../../replicas/sibling-monitor.ts";
import type { LocalSnapshot } from "../../snapshot/local-snapshot.ts";
import type { TaskScope } from "../../tasks/task-scope.ts";
import { textHash } from "../../text/text-hash.ts";
import type { OperatorOptions } from "../options.ts";
import type { Sources } from "../sources.ts";

/** The parts that deal with the other replicas of this cluster. */
export interface Replicas {
  readonly handleNotify: NotifyHandler;
  readonly apiContact: ApiContact;
  readonly replicaSurvey: ReplicaSurvey;
  /** Starts to answer, and to compare this replica with the others. Call it once the zones are served. */
  readonly watchSiblings: () => void;
}

interface Inputs extends Pick<
  Sources,
  | "cache"
  | "fleet"
  | "peers"
  | "servedZones"
  | "leadership"
  | "standings"
  | "replicas"
  | "otherReplicas"
  | "queryReplica"
  | "serials"
> {
  readonly snapshot: Pick<LocalSnapshot, "ageSeconds" | "informers">;
  readonly tasks: TaskScope;
  readonly publisher: ZonePublisher;
  readonly answerMonitor: Pick<AnswerMonitor, "digest">;
}

export function assembleReplicas(
  runtime: Runtime,
  { client, config, authority, dnsClient }: OperatorOptions,
  {
    cache,
    fleet,
    peers,
    servedZones,
    leadership,
    standings,
    replicas,
    otherReplicas,
    queryReplica,
    serials,
    snapshot,
    tasks,
    publisher,
    answerMonitor,
  }: Inputs,
): Replicas {
  const namespace = config.podNamespace;
  const servers = () => replicas().map(({ server }) => server);
  const zones = () => servedZones.zones.map(canonicalName);
  const contact = new ApiContact(runtime.clock, {
    client,
    namespace,
    snapshotAgeSeconds: () => snapshot.ageSeconds,
  });
  const introductions = new SiblingIntroductions({
    dnsClient,
    contact,
    token: () => dnsServiceIn(cache, namespace)?.metadata.uid,
    cached: otherReplicas,
  });
  const forwarder = new NotifyForwarder(runtime, { peers, dnsClient, tasks, replicas: servers });
  const monitor = new SiblingMonitor(runtime, {
    contact,
    authority,
    queryReplica,
    publisher,
    zones,
    serials,
    tasks,
    siblings: () => introductions.siblings(),
    relist() {
      for (const informer of snapshot.informers) informer.relist("this replica has lost the API server");
    },
    introduceTo: (server, zone, signal) => introductions.introduceTo(server, zone, signal),
    contentOf(zone) {
      const { view, hosts } = publisher.viewDigests(zone);
      return {
        view: `${textHash(zones().toSorted().join())}/${fleet.requestsDigest}/${view}`,
        hosts,
        answers: String(answerMonitor.digest(zone)),
        contacts: standings.contacts(zone),
      };
    },
  });
  const expected = () => expectedReplicasIn(cache, namespace);
  const survey = new ReplicaSurvey(runtime.clock, {
    monitor,
    queryReplica,
    leadership,
    zones,
    replicas,
    expected,
  });
  return {
    handleNotify(notify) {
      if (!introductions.handle(notify) && config.notify) forwarder.handle(notify);
    },
    apiContact: contact,
    replicaSurvey: survey,
    watchSiblings() {
      // Without the probe, a replica that answers from its snapshot would report the API server as lost after its return.
      if (config.leaderElection || snapshot.ageSeconds !== undefined)
        tasks.start("probe the API server", (signal) => contact.run(signal));
      // Without leader election, there are no other replicas.
      if (!config.leaderElection) return void (authority.isMuted = false);
      monitor.start();
      tasks.startLoop("survey the replicas", runtime.clock, (signal) => survey.run(signal));
    },
  };
}
