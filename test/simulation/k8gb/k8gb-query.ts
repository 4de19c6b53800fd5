import { composeMessage, parseMessage } from "@meridian/dns";
import type { Endpoint, Runtime } from "@meridian/runtime";

/** The result of one query. A response with any rcode counts as answered. */
export type K8gbOutcome =
  | { readonly kind: "answered"; readonly rcode: number; readonly addresses: readonly string[] }
  | { readonly kind: "timeout" };

const timeoutMs = 2_000;

/**
 * Queries servers for A records as k8gb does: sequentially, over UDP, without EDNS, with a 2 s timeout and no retry.
 * The first response is final, even if it is an error or truncated.
 */
export async function queryAsK8gb(
  runtime: Runtime,
  of: { readonly from: string; readonly name: string; readonly servers: readonly Endpoint[] },
): Promise<K8gbOutcome> {
  for (const server of of.servers) {
    const outcome = await queryServer(runtime, { ...of, server });
    if (outcome.kind === "answered") return outcome;
  }
  return { kind: "timeout" };
}

/**
 * The ports on which k8gb tries a peer: the first edge port, every edge port except 53, then 53 if no edge server uses
 * it.
 */
export function k8gbServers(address: string, edgePorts: readonly number[]): readonly Endpoint[] {
  const others = edgePorts.filter((port) => port !== 53);
  const last = edgePorts.includes(53) ? [] : [53];
  return [edgePorts[0]!, ...others, ...last].map((port) => ({ address, port }));
}

async function queryServer(
  runtime: Runtime,
  { from, name, server }: { readonly from: string; readonly name: string; readonly server: Endpoint },
): Promise<K8gbOutcome> {
  const { clock, network, random } = runtime;
  const id = random.uint32() & 0xffff;
  let settle: (outcome: K8gbOutcome) => void = () => {};
  const outcome = new Promise<K8gbOutcome>((resolve) => (settle = resolve));
  const socket = await network.bindUdp({
    address: from,
    port: 0,
    onDatagram(datagram, sender) {
      // k8gb uses a connected socket, which ignores other senders.
      if (sender.address !== server.address || sender.port !== server.port) return;
      const read = readAnswer(datagram, id);
      if (read !== undefined) settle(read);
    },
  });
  const cancel = clock.after(timeoutMs, () => settle({ kind: "timeout" }));
  const questions = [{ name, type: "A", class: 1 }];
  socket.send(composeMessage({ id, recursionDesired: true, questions }), server);
  try {
    return await outcome;
  } finally {
    cancel();
    await socket[Symbol.asyncDispose]();
  }
}

function readAnswer(datagram: Uint8Array, id: number): K8gbOutcome | undefined {
  try {
    const message = parseMessage(datagram);
    if (message.id !== id) return undefined;
    const addresses = message.answers.filter(({ type }) => type === "A").map(({ data }) => data);
    return { kind: "answered", rcode: message.rcode, addresses };
  } catch {
    return { kind: "timeout" };
  }
}
