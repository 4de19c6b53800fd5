import { queryUdp } from "./query-udp.ts";
import { origin } from "./bench-zone.ts";

const clientCookie = Uint8Array.from([1, 2, 3, 4, 5, 6, 7, 8]);

/**
 * Returns a valid COOKIE option for this server: the client cookie followed by the server cookie, as a resolver sends
 * from its second query on. With only a client cookie, the benchmark would measure Knot's BADCOOKIE responses. For a
 * server without cookie support, it returns only the client cookie.
 */
export async function fetchCookie(port: number): Promise<Uint8Array> {
  const answer = await queryUdp(port, { name: origin, type: "SOA", cookie: clientCookie }, 3000);
  if (answer === undefined) throw new Error("no response to a query with a client cookie");
  const at = answer.message.lastIndexOf(Buffer.from(clientCookie));
  if (at < 4 || answer.message.readUInt16BE(at - 4) !== 10) return clientCookie;
  const length = answer.message.readUInt16BE(at - 2);
  return answer.message.subarray(at, at + length);
}
