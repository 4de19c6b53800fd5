import {
  Authority,
  createRequestPipeline,
  DnsClient,
  parseTsigKeyFile,
  serveDns,
  TsigKeyring,
  Zone,
  ZoneTransferClient,
  type RecordSet,
  type TransferServer,
  type TsigKey,
} from "@meridian/dns";
import { silentLogger, type AnswerDatagram, type Endpoint } from "@meridian/runtime";
import { Simulation, type LinkConditions, type SimNode } from "@meridian/runtime/sim";
import { localTargetsZone } from "../names/zone-names.ts";
import type { PeerMemory } from "../peers/peer-memory.ts";
import { PeerSession } from "../peers/peer-session.ts";
import { PeerViews } from "../peers/peer-views.ts";
import { restartTimers } from "../peers/restart-announcement.ts";
import { localTargetsName } from "../protocol/local-targets-name.ts";
import { publishedName, publishedText } from "../protocol/published-host.ts";
import { viewTransferServer } from "../publish/view-transfer-server.ts";
import { TaskScope } from "../tasks/task-scope.ts";

export const zoneName = "cloud.example.com";
export const periodMs = 30_000;
export const deadlineMs = 2_000;

/** The fleet's TSIG key. Another letter gives a key with the same name and a different secret. */
export function fleetKey(letter = "A"): TsigKey {
  const secret = Buffer.alloc(32, letter).toString("base64");
  return parseTsigKeyFile(`key "meridian-peers" { algorithm hmac-sha256; secret "${secret}"; };`)[0]!;
}

const soaTimes = { refresh: 30, retry: 5, expire: 86_400, minimum: 30, ttl: 30 };
const policyText = '"v=1" "strategy=roundRobin"';

/** One replica of a peer: a real DNS server on the simulated network, whose records the test sets. */
export class PeerReplica {
  readonly node: SimNode;
  readonly #zone: Zone;
  readonly #view: Zone;
  readonly authority: Authority;
  readonly transfers: TransferServer;
  readonly keyring: TsigKeyring = new TsigKeyring();
  readonly #hasView: boolean;

  constructor(
    node: SimNode,
    options: { readonly key?: TsigKey | undefined; readonly hasView?: boolean; readonly serial?: number },
  ) {
    const { runtime } = node;
    this.node = node;
    this.#hasView = options.hasView ?? true;
    this.authority = new Authority({ random: runtime.random, clock: runtime.clock, rateLimit: false });
    this.keyring.replace(options.key === undefined ? [] : [options.key]);
    const zone = (origin: string, serial: number): Zone =>
      new Zone({
        origin,
        nameServers: ["ns.example.com"],
        nameServerTtl: 30,
        soa: { mname: "ns.example.com", rname: "h.example.com", serial, ...soaTimes },
      });
    this.#zone = zone(zoneName, 1);
    this.#view = zone(localTargetsZone(zoneName), options.serial ?? 1);
    this.authority.setZone(this.#zone);
    if (this.#hasView) this.authority.setZone(this.#view);
    this.transfers = viewTransferServer({ clock: runtime.clock, authority: this.authority });
    this.authority.requests = createRequestPipeline({
      clock: runtime.clock,
      log: silentLogger,
      keyring: this.keyring,
      authority: this.authority,
      transfer: this.transfers.answer,
    });
  }

  get serial(): number {
    return this.#view.serial;
  }

  /** Starts or stops serving the view. */
  set isViewReady(isReady: boolean) {
    this.#view.setReady(isReady);
  }

  /** Starts or stops serving both the zone and the view. */
  set isReady(isReady: boolean) {
    this.#zone.setReady(isReady);
    this.#view.setReady(isReady);
  }

  announceRestart(windowSeconds = 30): void {
    this.#view.setSoaTimers(restartTimers(windowSeconds));
  }

  /** Publishes the hosts' targets atomically. `undefined` removes a host. */
  publish(targets: ReadonlyMap<string, readonly string[] | undefined>, serial?: number): void {
    const own = new Map<string, readonly RecordSet[]>();
    const viewRecords = new Map<string, readonly RecordSet[]>();
    for (const [host, addresses] of targets) {
      const local = localTargetsName(host);
      const name = publishedName(host, zoneName);
      const set = (owner: string, type: string, data: readonly string[]): RecordSet => ({
        name: owner,
        type,
        ttl: 5,
        data,
      });
      const isServed = addresses !== undefined && addresses.length > 0;
      own.set(local, isServed ? [set(local, "A", addresses)] : []);
      const served = isServed ? [set(name, "A", addresses)] : [];
      viewRecords.set(
        name,
        addresses === undefined
          ? []
          : [...served, set(name, "TXT", [publishedText(host, zoneName, policyText)])],
      );
    }
    this.#zone.replace(own);
    this.#view.replace(viewRecords, serial === undefined ? {} : { serial });
  }

  /** Listens on the given addresses, which must belong to the node. */
  async serve(...addresses: readonly string[]): Promise<void> {
    const { network } = this.node.runtime;
    await serveDns(this.node.runtime, {
      // A peer without a view stands for k8gb, which never sets the AA bit.
      serveUdp: (options) =>
        network.serveUdp(this.#hasView ? options : { ...options, answer: withoutAa(options.answer) }),
      authority: this.authority,
      listen: addresses.map((address) => ({ address, port: 53 })),
    });
  }
}

function withoutAa(answer: AnswerDatagram): AnswerDatagram {
  return (...query) => {
    const [length, output] = [answer(...query), query[4]];
    output[2]! &= ~0x04;
    return length;
  };
}

/** A session with one peer, and a record of its network traffic and callbacks. */
export interface PeerHarness {
  readonly simulation: Simulation;
  /** The machine that runs the session. */
  readonly node: SimNode;
  readonly session: PeerSession;
  readonly views: PeerViews;
  /** Hosts whose views changed, in order. */
  readonly changed: string[];
  /** Every datagram and TCP message since the test last cleared this list. */
  readonly packets: string[];
  /** The value of `areDeclaredHostsKnown` at each `declaredHostsChange` event. */
  readonly declaredHostsChanges: boolean[];
  /** The number of `authenticated` events. */
  readonly authentications: { count: number };
  /** `state targets` of a host's A view. */
  readonly seen: (host: string) => string;
  readonly advance: (ms: number) => Promise<void>;
}

export const peerAddress = "10.0.0.2";

/** Opens a session that tracks these hosts. */
export function openPeerHarness(
  hosts: readonly string[],
  options: {
    readonly key?: TsigKey | undefined;
    readonly requiresAuthentication?: boolean;
    readonly periodMs?: number;
    readonly heartbeatMs?: number;
    readonly followsSerial?: boolean;
    readonly memory?: PeerMemory;
    readonly seed?: number;
    /** False for a long run, in which `packets` would take too much memory. */
    readonly recordsPackets?: boolean;
    readonly link?: Partial<LinkConditions>;
  } = {},
): PeerHarness {
  const packets: string[] = [];
  const simulation = new Simulation({
    seed: options.seed ?? 1,
    link: { delayMs: { min: 1, max: 2 }, loss: 0, duplication: 0, ...options.link },
    onTrace: (line) => {
      if (options.recordsPackets !== false && / (datagram|connection) /.test(line)) packets.push(line);
    },
  });
  const node = simulation.node({ name: "eu", addresses: ["10.0.0.1"] });
  const { runtime } = node;
  const changed: string[] = [];
  const declaredHostsChanges: boolean[] = [];
  const authentications = { count: 0 };
  const views = new PeerViews(runtime.clock, { get: () => undefined, set() {} });
  views.on("change", (host) => changed.push(host));
  views.setPeers(zoneName, ["us"]);
  for (const host of hosts) views.add(host, { zone: zoneName, thresholdSeconds: 0 });
  const from = "10.0.0.1";
  const session: PeerSession = new PeerSession(runtime, {
    zone: zoneName,
    geoTag: "us",
    deadlineMs,
    periodMs: options.periodMs ?? periodMs,
    views,
    dnsClient: new DnsClient(runtime, { from }),
    transfers: new ZoneTransferClient(runtime, { from, idleMs: deadlineMs }),
    tasks: new TaskScope(silentLogger),
    memory: options.memory,
    heartbeatMs: options.heartbeatMs,
    followsSerial: options.followsSerial,
    restartWindowSeconds: 30,
    requiresAuthentication: options.requiresAuthentication ?? false,
    onEvent(event) {
      if (event === "declaredHostsChange") declaredHostsChanges.push(session.areDeclaredHostsKnown);
      if (event === "authenticated") authentications.count += 1;
    },
  });
  session.setKey(options.key);
  const seen = (host: string): string => {
    const view = views.of(host).find(({ family }) => family === "A");
    return `${view?.state} ${view?.targets.join(" ")}`.trim();
  };
  const advance = (ms: number): Promise<void> => simulation.run({ untilMs: simulation.nowMs + ms });
  return {
    simulation,
    node,
    session,
    views,
    changed,
    packets,
    declaredHostsChanges,
    authentications,
    seen,
    advance,
  };
}

export const peerServer: Endpoint = { address: peerAddress, port: 53 };

/** Starts the peer's only replica. */
export async function startPeer(
  { simulation }: PeerHarness,
  options: ConstructorParameters<typeof PeerReplica>[1] & { readonly addresses?: readonly string[] },
): Promise<PeerReplica> {
  const { addresses = [peerAddress] } = options;
  const replica = new PeerReplica(simulation.node({ name: "us", addresses }), options);
  await simulation.complete(replica.serve(...addresses));
  return replica;
}

/** Serves several replicas behind one address. `pick` selects the replica for each message. */
export async function startReplicas(
  { simulation }: PeerHarness,
  replicas: readonly PeerReplica[],
  pick: () => PeerReplica,
): Promise<void> {
  const front = replicas[0]!;
  const behind = replicas.map(({ authority }) => authority.requests!);
  front.authority.requests = {
    handle: (request) => behind[replicas.indexOf(pick())]!.handle(request),
  };
  await simulation.complete(
    serveDns(front.node.runtime, {
      authority: front.authority,
      listen: [peerServer],
      // oxlint-disable-next-line max-params -- the shape of AnswerDatagram
      answer: (input, offset, length, client, output) =>
        pick().authority.answer(input, offset, length, client, output),
    }),
  );
}

export function hostNames(count: number): readonly string[] {
  return Array.from({ length: count }, (_, index) => `h${index}.${zoneName}`);
}
