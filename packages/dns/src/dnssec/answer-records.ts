import { typeDname } from "../message/type-numbers.ts";
import { skipName } from "../message/wire-name.ts";
import { isAtOrBelow, type Name } from "../name/name.ts";
import { writeFoldedName } from "./canonical-rdata.ts";

/** An RRset in a message: consecutive records with the same owner and type. */
export interface SetInMessage {
  readonly ownerAt: number;
  /** Decompressed and in lower case. */
  readonly owner: Name;
  readonly type: number;
  readonly ttl: number;
  readonly records: readonly RecordInMessage[];
}

export interface RecordInMessage {
  readonly at: number;
  /** Offset of the TYPE field, which follows the owner name. */
  readonly fieldsAt: number;
  readonly rdataAt: number;
  readonly end: number;
}

export interface SectionInMessage {
  readonly sets: readonly SetInMessage[];
  readonly end: number;
}

/** Reads a section without validating it. Use only for messages that this server composed. */
export function readSection(message: Uint8Array, from: number, count: number): SectionInMessage {
  const sets: (SetInMessage & { readonly records: RecordInMessage[] })[] = [];
  let at = from;
  for (let index = 0; index < count; index++) {
    const fieldsAt = skipName(message, at);
    const type = (message[fieldsAt]! << 8) | message[fieldsAt + 1]!;
    const rdataAt = fieldsAt + 10;
    const end = rdataAt + ((message[fieldsAt + 8]! << 8) | message[fieldsAt + 9]!);
    const record = { at, fieldsAt, rdataAt, end };
    const last = sets.at(-1);
    if (last !== undefined && last.type === type && isSameOwner(message, at, last)) {
      last.records.push(record);
    } else {
      const owner = readFoldedName(message, at);
      const ttl =
        message[fieldsAt + 4]! * 0x1000000 +
        ((message[fieldsAt + 5]! << 16) | (message[fieldsAt + 6]! << 8) | message[fieldsAt + 7]!);
      sets.push({ ownerAt: at, owner, type, ttl, records: [record] });
    }
    at = end;
  }
  return { sets, end: at };
}

const nameBuffer = new Uint8Array(512);

export function readFoldedName(message: Uint8Array, at: number): Name {
  return nameBuffer.slice(0, writeFoldedName(message, at, { target: nameBuffer, to: 0 }));
}

function isSameOwner(message: Uint8Array, at: number, { ownerAt, owner }: SetInMessage): boolean {
  // Fast path: both owners are usually the same compression pointer.
  if (message[at]! >= 0xc0 && message[at] === message[ownerAt] && message[at + 1] === message[ownerAt + 1])
    return true;
  const other = readFoldedName(message, at);
  return other.length === owner.length && other.every((octet, index) => octet === owner[index]);
}

/** Whether a CNAME was synthesized from a DNAME. No other record can exist below a DNAME. */
export function isSynthesised({ owner: name }: SetInMessage, sets: readonly SetInMessage[]): boolean {
  return sets.some(
    ({ type, owner }) => type === typeDname && name.length > owner.length && isAtOrBelow(name, owner),
  );
}
