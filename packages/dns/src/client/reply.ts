import type { Endpoint } from "@meridian/runtime";
import { rcodeToText, typeFromText, typeToText } from "../message/codes.ts";
import type { Message, MessageRecord } from "../message/message.ts";
import { foldNameText } from "../name/name.ts";
import { subnetScopeOf } from "./client-subnet.ts";
import type { Answered, Verdict } from "./verdict.ts";

const chainStepsMax = 16;

/** A query result. `next` is the CNAME target to query if the response did not resolve the chain. */
export type QueryResult = Verdict & { readonly next?: string };

/** Classifies a complete (not truncated) response. */
export function classifyReply(
  reply: Message,
  question: { readonly name: string; readonly type: string },
  server: Endpoint,
): QueryResult {
  const rcode = rcodeToText(reply.rcode);
  if (rcode !== "NOERROR" && rcode !== "NXDOMAIN") return { state: "refused", rcode, server };
  const type = typeToText(typeFromText(question.type));
  const { name, complete } = followChain(reply.answers, foldNameText(question.name), type);
  const subnetScope = subnetScopeOf(reply);
  const answered = (outcome: Answered["outcome"]): Answered => ({
    state: "answered",
    outcome,
    authoritative: reply.authoritative,
    records: reply.answers,
    authority: reply.authority,
    additional: reply.additional,
    server,
    ...(subnetScope !== undefined && { subnetScope }),
  });
  if (complete) return answered("data");
  if (rcode === "NXDOMAIN") return answered("nxdomain");
  if (reply.authority.some((record) => record.type === "SOA")) return answered("nodata");
  if (name !== foldNameText(question.name)) return { ...answered("nodata"), next: name };
  const refers = !reply.authoritative && reply.authority.some((record) => record.type === "NS");
  return answered(refers ? "referral" : "nodata");
}

/** Follows the CNAME chain in an answer section, stopping at a loop. */
function followChain(
  records: readonly MessageRecord[],
  start: string,
  type: string,
): { readonly name: string; readonly complete: boolean } {
  let name = start;
  const byOwner = new Map<string, MessageRecord[]>();
  const folded = new Map<string, string>();
  for (const record of records) {
    const owner = folded.getOrInsertComputed(record.name, () => foldNameText(record.name));
    byOwner.getOrInsertComputed(owner, (): MessageRecord[] => []).push(record);
  }
  const seen = new Set([name]);
  for (let step = 0; step < chainStepsMax; step++) {
    const owned = byOwner.get(name) ?? [];
    if (owned.some((record) => record.type === type || type === "ANY")) return { name, complete: true };
    const alias = owned.find((record) => record.type === "CNAME");
    if (alias === undefined) break;
    name = foldNameText(alias.data);
    if (seen.has(name)) break;
    seen.add(name);
  }
  return { name, complete: false };
}
