import { Authority } from "@meridian/dns";
import { silentLogger, type LogFields } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import type { AnswerModes } from "../decide/answer-modes.ts";
import { PeerViews } from "../peers/peer-views.ts";
import { Peers } from "../peers/peers.ts";
import type { DnsEndpoint, DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { TaskScope } from "../tasks/task-scope.ts";
import type { ChallengeSource } from "../publish/challenge-source.ts";
import type { MemoryUse } from "../publish/memory-queue.ts";
import { RecordProblems } from "../publish/record-problems.ts";
import { SerialStore } from "../publish/serial-store.ts";
import { ZonePublisher } from "../publish/zone-publisher.ts";
import { FakeObjects } from "./fake-objects.ts";

/** A zone publisher and its DNS server. DNSEndpoints whose key starts with `own` count as a Gslb's. */
export interface PublisherFixture {
  readonly simulation: Simulation;
  readonly authority: Authority;
  readonly publisher: ZonePublisher;
  readonly objects: Map<string, readonly DnsEndpointRecord[]>;
  readonly notes: string[];
  readonly warnings: readonly LogFields[];
  readonly put: (key: string, records: readonly DnsEndpointRecord[] | undefined) => void;
}

/** Creates a fixture without zones. */
export function createPublisherFixture(
  answerModes?: AnswerModes,
  challenges?: ChallengeSource,
  memory?: MemoryUse,
): PublisherFixture {
  const warnings: LogFields[] = [];
  const simulation = new Simulation({
    seed: 1,
    onLog({ level, fields }) {
      if (level === "warn") warnings.push(fields);
    },
  });
  const { runtime } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] });
  const authority = new Authority({ random: runtime.random });
  const tasks = new TaskScope(silentLogger);
  const views = new PeerViews(runtime.clock, { get: () => undefined, set() {} });
  const query = async (): Promise<{ readonly state: "unreachable"; readonly reason: string }> => ({
    state: "unreachable",
    reason: "nobody",
  });
  const peers = new Peers(runtime, {
    dnsClient: { query },
    views,
    tasks,
    geoTag: "eu",
    peerGeoTags: ["us"],
    nameServerPrefix: "gslb-ns-",
    deadlineMs: 1,
    periodMs: 1,
  });
  const objects = new Map<string, readonly DnsEndpointRecord[]>();
  const notes: string[] = [];
  const publisher = new ZonePublisher(runtime, {
    authority,
    dnsClient: { notify: async () => [] },
    store: new SerialStore(runtime.clock, new FakeObjects().client, "k8gb"),
    peers,
    problems: new RecordProblems(),
    events: { record: (about, { message }) => notes.push(`${about.metadata.name} ${message}`) },
    tasks,
    geoTag: "eu",
    geoTags: ["eu", "us"],
    nameServerPrefix: "gslb-ns-",
    nameServerTtlSeconds: 30,
    notify: false,
    answerModes,
    challenges,
    memory,
    read: (key) => {
      const records = objects.get(key);
      if (records === undefined) return undefined;
      const object: DnsEndpoint = {
        apiVersion: "externaldns.k8s.io/v1alpha1",
        kind: "DNSEndpoint",
        metadata: { namespace: "demo", name: key },
      };
      return {
        source: {
          key,
          since: "2026-01-01T00:00:00Z",
          records,
          ...(key.startsWith("own")
            ? { isOwn: true, policyText: '"v=1" "strategy=roundRobin"' }
            : { isOwn: false, isPeerOnly: key.startsWith("peer-only") }),
        },
        object,
      };
    },
  });
  const put = (key: string, records: readonly DnsEndpointRecord[] | undefined): void => {
    if (records === undefined) objects.delete(key);
    else objects.set(key, records);
    publisher.touch(key);
  };
  return { simulation, authority, publisher, objects, notes, warnings, put };
}
