import { composeMessage, parseMessage, type Edns, type Message } from "@meridian/dns";
import { ReusedClient } from "@meridian/runtime";
import type { ClusterFixture } from "./cluster-fixture.ts";

export const plainEdns: Edns = { payloadSize: 1232, version: 0, dnssecOk: false, options: [] };

/** Options of a query to a cluster's DNS server. The default is type A over UDP, without EDNS. */
export interface QueryOptions {
  readonly type?: string;
  readonly edns?: Edns;
  readonly from?: string;
  readonly transport?: "udp" | "tcp";
}

/** Returns the raw response of a cluster's DNS server, or `undefined` if it drops the query. */
export function reply(
  fixture: ClusterFixture,
  name: string,
  options: QueryOptions = {},
): Uint8Array | undefined {
  const { type = "A", edns, from = "203.0.113.1", transport = "udp" } = options;
  const asked = composeMessage({
    id: 7,
    questions: [{ name, type, class: 1 }],
    ...(edns === undefined ? {} : { edns }),
  });
  const output = new Uint8Array(65_535);
  const client = new ReusedClient(transport, { address: from, port: 40_000 });
  const length = fixture.cluster.authority.answer(asked, 0, asked.length, client, output);
  return length === 0 ? undefined : output.slice(0, length);
}

/** Returns the parsed response, and fails if there is none. */
export function ask(fixture: ClusterFixture, name: string, options: QueryOptions = {}): Message {
  return parseMessage(reply(fixture, name, options)!);
}

/** Formats a response as `NOERROR 192.0.2.1`. A negative response includes its SOA. */
export function answerText(fixture: ClusterFixture, name: string, type = "A"): string {
  const { rcode, answers, authority } = ask(fixture, name, { type });
  const codes = new Map([
    [0, "NOERROR"],
    [3, "NXDOMAIN"],
    [5, "REFUSED"],
  ]);
  const negative = authority.map((record) => `${record.type} of ${record.name} for ${record.ttl}`);
  return [codes.get(rcode) ?? rcode, ...answers.map(({ data }) => data), ...negative].join(" ");
}
