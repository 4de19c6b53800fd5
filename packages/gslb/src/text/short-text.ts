import { unsliced } from "@meridian/runtime/internal";

// Messages quote tenants' text, and are repeated for each host. They are truncated as they are built, to limit their memory.

/** A list of thousands of hosts is unreadable, and Events have a size limit. */
const messageLengthMax = 900;

/** Truncates text, and does not keep the rest in memory. */
export function shortText(text: string, lengthMax: number = messageLengthMax): string {
  if (text.length <= lengthMax) return text;
  // Half of a surrogate pair cannot be encoded.
  return unsliced(`${text.slice(0, lengthMax).replace(/\p{Surrogate}$/u, "")}...`);
}

/** Like `shortText` of the messages joined with semicolons, but reads only those that fit. */
export function joinMessages(messages: Iterable<string>): string {
  const parts: string[] = [];
  let length = 0;
  for (const message of messages) {
    parts.push(message);
    if ((length += message.length) > messageLengthMax) break;
  }
  return shortText(parts.join("; "));
}

/** Appends a clause, and truncates the message so that the clause fits too. */
export function withClause(message: string, clause: string): string {
  if (clause === "") return message;
  return `${shortText(message, messageLengthMax - `...; ${clause}`.length)}; ${clause}`;
}

/** About what an event holds. */
const eventLengthMax = 1_000;

/** For text whose end matters: the remedy in a message, or the zone in a name. */
export function shortenMiddle(message: string): string {
  if (message.length <= eventLengthMax) return message;
  // Unlike a concatenation, the result of `join` does not keep the long string in memory.
  return [message.slice(0, eventLengthMax / 2), message.slice(-eventLengthMax / 2)].join("...");
}
