import { createSocket } from "node:dgram";
import { once } from "node:events";
import { composeMessage, parseMessage } from "@meridian/dns";
import { parentEndpoint, endpointsOf, tagsOf } from "./fleet-addresses.ts";

/** Serves the addresses of the clusters' name servers, as the parent zone's servers do. */
export async function openParentSocket(network: string, clusterCount: number): Promise<Disposable> {
  const socket = createSocket("udp4");
  socket.on("message", (bytes, from) => {
    const { id, questions } = parseMessage(bytes);
    const name = questions[0]?.name ?? "";
    const tag = tagsOf(clusterCount).find((each) => name.startsWith(`gslb-ns-${each}-`));
    const data = tag === undefined ? [] : [endpointsOf(network, tag).dns.address];
    const answers = data.map((address) => ({ name, type: "A", class: 1, ttl: 30, data: address }));
    socket.send(composeMessage({ id, response: true, questions, answers }), from.port, from.address);
  });
  const { address, port } = parentEndpoint(network);
  socket.bind(port, address);
  await once(socket, "listening");
  return { [Symbol.dispose]: () => void socket.close() };
}
