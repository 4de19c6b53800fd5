import { composeMessage, parseMessage, type Message } from "@meridian/dns";
import type { HttpClient, Runtime } from "@meridian/runtime";
import { between, chance, pick } from "../../support/draws.ts";
import { clientAddress, placeOf, zoneName, type Tag } from "../fleet/fleet-map.ts";

/** An object name that only the unauthorized client uses, so finding it in a store proves a violation. */
export const intruderName = "intruder";

const targets = [
  "/api/v1/namespaces/demo/configmaps",
  `/api/v1/namespaces/demo/configmaps/${intruderName}`,
  "/apis/k8gb.io/v1beta1/gslbs",
  "/apis/k8gb.io/v1beta1/namespaces/demo/gslbs/app-0/status",
  "/apis/discovery.k8s.io/v1/endpointslices?watch=1",
  "/api/v1/namespaces/demo",
  "/openapi/v2",
  "/apis",
] as const;
const methods = ["GET", "POST", "PUT", "PATCH", "DELETE"] as const;
const rcodes = { formErr: 1, servFail: 2, notImp: 4, refused: 5, notAuth: 9 };

export interface ProbingOptions {
  /** The clusters to probe. */
  readonly tags: readonly Tag[];
  readonly onViolation: (message: string) => void;
  readonly isOver: () => boolean;
  readonly onTried: () => void;
}

/** Sends requests without valid credentials to each cluster's API server, operator and DNS server. */
export async function probe(
  runtime: Runtime,
  { tags, isOver, onViolation, onTried }: ProbingOptions,
): Promise<void> {
  const clients = new Map<string, HttpClient>();
  const socket = await runtime.network.bindUdp({
    address: clientAddress,
    port: 0,
    onDatagram: (datagram) => checkRefused(datagram, onViolation),
  });
  while (tags.length > 0 && !isOver()) {
    await runtime.clock.sleep(between(runtime.random, 300, 3_000));
    const tag = pick(runtime.random, tags);
    onTried();
    if (chance(runtime.random, 0.5)) socket.send(unauthorizedDatagram(runtime), placeOf(tag).dns);
    else void probeHttp(runtime, { tag, clients, onViolation });
  }
}

async function probeHttp(
  runtime: Runtime,
  of: {
    readonly tag: Tag;
    readonly clients: Map<string, HttpClient>;
    readonly onViolation: (message: string) => void;
  },
): Promise<void> {
  const { tag, clients, onViolation } = of;
  const { random, network } = runtime;
  const isOperator = chance(random, 0.2);
  const place = placeOf(tag);
  const { address, port } = isOperator ? place.operator : place.apiServer;
  const origin = `http://${address}:${port}`;
  const client = clients.get(origin) ?? network.httpClient({ origin });
  clients.set(origin, client);
  const authorization = pick(random, [
    undefined,
    "Bearer wrong",
    "Bearer ",
    "Basic YWRtaW46YWRtaW4=",
    "token",
  ]);
  const method = pick(random, methods);
  const target = isOperator ? `/explain?host=app-0.${zoneName}` : pick(random, targets);
  const body = JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata: { name: intruderName } });
  try {
    const response = await client.request({
      method,
      target,
      headers: {
        "content-type": method === "PATCH" ? "application/merge-patch+json" : "application/json",
        ...(authorization === undefined ? {} : { authorization }),
      },
      ...(method === "GET" || method === "DELETE" ? {} : { body: new TextEncoder().encode(body) }),
    });
    for await (const _ of response.body) {
      // Read to the end, so that the connection can be used again.
    }
    if (response.status !== 401)
      onViolation(
        `${tag} answered ${response.status} to ${method} ${target} with ${authorization ?? "no token"}`,
      );
  } catch {
    // A request that gets no response is not a violation.
  }
}

/** Builds a datagram that the server must drop or reject without changing anything. */
function unauthorizedDatagram({ random }: Runtime): Uint8Array {
  const id = random.uint32() & 0xffff;
  const zone = { name: zoneName, type: "SOA", class: 1 };
  const record = { name: `app-0.${zoneName}`, type: "A", class: 1, ttl: 5, data: "203.0.113.77" };
  const kinds: readonly (() => Uint8Array)[] = [
    () => composeMessage({ id, opcode: 5, questions: [zone], authority: [record] }),
    () => composeMessage({ id, opcode: 0, questions: [{ ...zone, type: "AXFR" }] }),
    () => composeMessage({ id, opcode: 0, questions: [{ ...zone, type: "IXFR" }] }),
    () => composeMessage({ id, opcode: 2, questions: [zone] }),
    () => composeMessage({ id, opcode: 0, response: true, questions: [zone], answers: [record] }),
    () => composeMessage({ id, opcode: 5, response: true, questions: [zone] }),
    () => composeMessage({ id, opcode: 4, questions: [{ ...zone, name: `_localtargets.${zoneName}` }] }),
    () => random.bytes(random.uint32() % 200),
  ];
  return pick(random, kinds)();
}

function checkRefused(datagram: Uint8Array, onViolation: (message: string) => void): void {
  let message: Message;
  try {
    message = parseMessage(datagram);
  } catch {
    onViolation(
      `a DNS server sent a malformed response of ${datagram.length} bytes to an unauthorized request`,
    );
    return;
  }
  const isAllowed = Object.values(rcodes).includes(message.rcode) || message.opcode === 4;
  if (!isAllowed || message.answers.length > 0)
    onViolation(
      `a DNS server answered rcode ${message.rcode} with ${message.answers.length} records to an unauthorized request ` +
        `(opcode ${message.opcode}, ${message.questions.map(({ type }) => type).join()})`,
    );
}
