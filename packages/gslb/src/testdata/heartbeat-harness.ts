import assert from "node:assert/strict";
import { parseMessage, serveDns } from "@meridian/dns";
import type { AnswerDatagram } from "@meridian/runtime";
import type { SimNode } from "@meridian/runtime/sim";
import {
  fleetKey,
  hostNames,
  openPeerHarness,
  peerAddress,
  PeerReplica,
  peerServer,
  type PeerHarness,
} from "./peer-harness.ts";

export type PeerKind =
  "a peer with the key" | "a peer without the key" | "a peer in a fleet without a key" | "a k8gb peer";

/** The kinds of peer, with whether this cluster has the key. */
export const peerKinds: Record<
  PeerKind,
  { readonly hasOwnKey: boolean; readonly peer: ConstructorParameters<typeof PeerReplica>[1] }
> = {
  "a peer with the key": { hasOwnKey: true, peer: { key: fleetKey() } },
  "a peer without the key": { hasOwnKey: true, peer: {} },
  "a peer in a fleet without a key": { hasOwnKey: false, peer: {} },
  "a k8gb peer": { hasOwnKey: true, peer: { hasView: false } },
};

/** Decides what happens to a UDP query: it is dropped, truncated, or answered by another replica or (by default) the peer. */
export type Interceptor = (query: {
  readonly type: string | undefined;
  readonly isSigned: boolean;
  readonly sourcePort: number;
}) => "drop" | "truncate" | PeerReplica | undefined;

/** A session with the default heartbeat, and a peer that can be killed and restarted. */
export interface HeartbeatHarness extends PeerHarness {
  readonly hosts: readonly string[];
  readonly peerNode: SimNode;
  /** The peer's current process. */
  readonly peer: () => PeerReplica;
  /** Starts a new process of the peer, optionally `as` another kind. Unless `isReady`, it answers SERVFAIL. */
  readonly restart: (options?: { readonly isReady?: boolean; readonly as?: PeerKind }) => Promise<void>;
  readonly intercept: (interceptor: Interceptor) => void;
  /** While set, the peer accepts new TCP connections and never answers on them. */
  readonly stallTcp: (isStalled: boolean) => void;
  /** How long it takes until all hosts are in this state, or `Infinity` after `limitMs`. */
  readonly timeUntil: (state: "fresh" | "unreachable", limitMs?: number) => Promise<number>;
}

export function assertWithin(ms: number, min: number, max: number): void {
  assert.ok(ms >= min && ms <= max, `${ms} ms is not between ${min} and ${max} ms`);
}

/** Returns once the view is fresh, with `changed` and `packets` empty. */
export async function openHeartbeatHarness(
  kind: PeerKind,
  options: Parameters<typeof openPeerHarness>[1] & {
    readonly hostCount?: number;
    readonly isDown?: boolean;
  } = {},
): Promise<HeartbeatHarness> {
  const hosts = hostNames(options.hostCount ?? 3);
  const key = peerKinds[kind].hasOwnKey ? fleetKey() : undefined;
  const harness = openPeerHarness(hosts, { key, heartbeatMs: 500, ...options });
  const { simulation, session, advance, seen } = harness;
  const peerNode = simulation.node({ name: "us", addresses: [peerAddress] });
  let peer: PeerReplica;
  let interceptor: Interceptor | undefined;
  let isTcpStalled = false;
  // oxlint-disable-next-line max-params -- the shape of AnswerDatagram
  const answer: AnswerDatagram = (input, offset, length, client, output) => {
    const query = input.subarray(offset, offset + length);
    const action = interceptor?.({
      type: parseMessage(query).questions[0]?.type,
      isSigned: Buffer.from(query).includes("meridian-peers"),
      sourcePort: client.port,
    });
    if (action === "drop") return 0;
    if (action !== "truncate")
      return (action ?? peer).authority.answer(input, offset, length, client, output);
    output.set(query);
    output[2]! |= 0x82; // QR and TC
    return length;
  };
  const restart = async ({ isReady = true, as = kind } = {}): Promise<void> => {
    peerNode.restart();
    peer = new PeerReplica(peerNode, peerKinds[as].peer);
    peer.publish(new Map(hosts.map((host) => [host, ["192.0.2.1"]])));
    peer.isReady = isReady;
    const { network } = peerNode.runtime;
    const serveStreams = network.serveStreams.bind(network);
    network.serveStreams = (listener) =>
      serveStreams({
        ...listener,
        onConnection: (connection) =>
          isTcpStalled
            ? { onOctets() {}, onEnd() {}, onDrain() {}, onClose() {} }
            : listener.onConnection(connection),
      });
    await simulation.complete(
      serveDns(peerNode.runtime, { authority: peer.authority, listen: [peerServer], answer }),
    );
  };
  const timeUntil = async (state: string, limitMs = 60_000): Promise<number> => {
    for (let waitedMs = 0; waitedMs <= limitMs; waitedMs += 20) {
      if (hosts.every((host) => seen(host).startsWith(state))) return waitedMs;
      await advance(20);
    }
    return Infinity;
  };
  if (options.isDown !== true) await restart();
  session.setServers([peerServer]);
  await advance(10_000 + 137 * (options.seed ?? 0));
  harness.changed.length = 0;
  harness.packets.length = 0;
  return {
    ...harness,
    hosts,
    peerNode,
    peer: () => peer,
    restart,
    intercept: (next) => (interceptor = next),
    stallTcp: (isStalled) => (isTcpStalled = isStalled),
    timeUntil,
  };
}
