import { composeMessage, parseMessage, type Authority, type Message, type Zone } from "@meridian/dns";
import { ReusedClient } from "@meridian/runtime";
import { clientAddress } from "../fleet/fleet-map.ts";

/** The A and AAAA answers for one name, obtained by calling the server directly, without UDP's size limit. */
export interface DirectAnswer {
  readonly rcodes: readonly [number, number];
  readonly A: readonly string[];
  readonly AAAA: readonly string[];
}

/** A query in wire format and in parsed form. */
export interface PackedQuery {
  readonly octets: Uint8Array;
  readonly message: Message;
}

/** The A and AAAA queries for a name. */
export type PackedQueries = readonly [PackedQuery, PackedQuery];

/** Finds a zone by string comparison. This runs at every step, so it avoids parsing the name. */
export function servedZone(authority: Authority | undefined, name: string): Zone | undefined {
  return authority?.zones.find((zone) => zone.origin === name);
}

const output = new Uint8Array(65_535);
const client = new ReusedClient("tcp", { address: clientAddress, port: 40_000 });
const payloadSize = 4_096;
const clientSubnetOption = 8;

/** Encodes the A and AAAA queries for a name, optionally with an EDNS client subnet. */
export function packQueries(name: string, subnet?: string): PackedQueries {
  return [packQuery(name, "A", subnet), packQuery(name, "AAAA", subnet)];
}

export function packQuery(name: string, type: string, subnet?: string): PackedQuery {
  const options = subnet === undefined ? [] : [{ code: clientSubnetOption, octets: subnetOctets(subnet) }];
  const octets = composeMessage({
    id: 7,
    questions: [{ name, type, class: 1 }],
    edns: { payloadSize, version: 0, dnssecOk: false, options },
  });
  return { octets, message: parseMessage(octets) };
}

/** Sends both queries. Targets are sorted, because their order depends on the strategy. */
export function queryDirectly(
  answer: (query: PackedQuery) => Message,
  [v4, v6]: PackedQueries,
): DirectAnswer {
  const of = (query: PackedQuery, type: string): { rcode: number; targets: readonly string[] } => {
    const { rcode, answers } = answer(query);
    const targets = answers.filter((record) => record.type === type).map((record) => record.data);
    return { rcode, targets: targets.toSorted() };
  };
  const a = of(v4, "A");
  const aaaa = of(v6, "AAAA");
  return { rcodes: [a.rcode, aaaa.rcode], A: a.targets, AAAA: aaaa.targets };
}

/** Returns a function that queries the authority directly. */
export function answerOf(authority: Authority): (query: PackedQuery) => Message {
  return ({ octets }) => {
    const length = authority.answer(octets, 0, octets.length, client, output);
    return parseMessage(output.slice(0, length));
  };
}

/**
 * Returns all targets of a weighted host. Each response contains only one cluster's targets, so the full set is read
 * from the zone. If the response is not a subset of that set, it is returned instead, so that the checkers see it.
 */
export function queryAllTargets(
  authority: Authority,
  of: { readonly host: string; readonly zone: string; readonly queries: PackedQueries },
): DirectAnswer {
  const drawn = queryDirectly(answerOf(authority), of.queries);
  const sets = servedZone(authority, of.zone)?.recordSetsOf(of.host) ?? [];
  const whole = (type: "A" | "AAAA"): readonly string[] => {
    const data = sets.find((set) => set.type === type)?.data ?? [];
    const isPart =
      drawn[type].every((target) => data.includes(target)) && (drawn[type].length > 0 || data.length === 0);
    return isPart ? data.toSorted() : drawn[type];
  };
  return { rcodes: drawn.rcodes, A: whole("A"), AAAA: whole("AAAA") };
}

export function targetsIn(answer: DirectAnswer): readonly string[] {
  return answer.A.concat(answer.AAAA).sort();
}

/** RFC 7871 §6: family, source prefix length, scope, address. */
function subnetOctets(address: string): Uint8Array {
  return Uint8Array.from([0, 1, 32, 0, ...address.split(".").map(Number)]);
}
