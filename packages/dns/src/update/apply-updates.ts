import { typeAny, typeCname, typeDname, typeNs, typeSoa } from "../message/type-numbers.ts";
import { soaFromRecord } from "../transfer/soa-record.ts";
import { updateClass, type UpdateRecord } from "./update-message.ts";
import type { ZoneDraft } from "./zone-draft.ts";

/**
 * Applies the updates in order (RFC 2136 §3.4.2). As the RFC requires, silently ignores those that would break the apex
 * or put other data next to a CNAME.
 */
export function applyUpdates(updates: readonly UpdateRecord[], draft: ZoneDraft): void {
  for (const update of updates) {
    if (update.class === updateClass.in) addRecord(update, draft);
    else if (update.class === updateClass.any) removeSets(update, draft);
    else removeRecord(update, draft);
  }
}

/** RFC 2136 §3.4.2.2. */
function addRecord(update: UpdateRecord, draft: ZoneDraft): void {
  const { owner, type } = update;
  const types = draft.types(owner);
  if (type === typeSoa) {
    if (draft.isApex(owner)) draft.setSoa(soaFromRecord(update));
    return;
  }
  if (type === typeCname ? types.some((other) => other !== typeCname) : types.includes(typeCname)) return;
  // A name has at most one CNAME or DNAME, so the new record replaces the old one.
  if (type === typeCname || type === typeDname) draft.removeSet(owner, type);
  draft.add(owner, update);
}

/** RFC 2136 §3.4.2.3. */
function removeSets({ owner, type }: UpdateRecord, draft: ZoneDraft): void {
  const apex = draft.isApex(owner);
  for (const present of draft.types(owner)) {
    const meant = type === typeAny || type === present;
    const kept = apex && (present === typeSoa || present === typeNs);
    if (meant && !kept) draft.removeSet(owner, present);
  }
}

/** RFC 2136 §3.4.2.4. */
function removeRecord({ owner, type, rdata }: UpdateRecord, draft: ZoneDraft): void {
  if (type === typeSoa) return;
  const isLastNs = type === typeNs && draft.isApex(owner) && draft.count(owner, typeNs) === 1;
  if (!isLastNs) draft.remove(owner, type, rdata);
}
