import type { ApiContext } from "../../context/api-context.ts";
import type { ResourceList } from "../../resource/resource-amounts.ts";
import type { Revision, StoredRecord } from "../../storage/storage.ts";

/** Announces a write in progress to the quota checks of all servers. Stored as JSON, outside the API's objects. */
export interface Reservation {
  /** The storage key of the object. */
  readonly key: string;
  /** The object's usage after the write. */
  readonly usage: ResourceList;
  /** The names of the quotas whose scopes the object is in. */
  readonly quotas: readonly string[];
}

interface StoredReservation extends Reservation {
  /** Milliseconds since the Unix epoch. */
  readonly expires: number;
}

/** How long a reservation outlives a server that crashed before releasing it. Far longer than any write takes. */
const lifetimeMs = 60_000;

function prefixOf(namespace: string): string {
  return `/meridian/quota-reservations/${namespace}/`;
}

/** Stores a reservation. Returns its revision, which orders it among the others, and a function that releases it. */
export async function reserve(
  { objects: { storage }, runtime }: ApiContext,
  namespace: string,
  reservation: Reservation,
): Promise<{ readonly revision: Revision; readonly release: () => Promise<unknown> }> {
  const key = `${prefixOf(namespace)}${runtime.random.uuid()}`;
  const stored: StoredReservation = { ...reservation, expires: runtime.clock.now() + lifetimeMs };
  const result = await storage.create(key, Buffer.from(JSON.stringify(stored)));
  if (result.outcome !== "written") throw new Error(`quota reservation ${key} already exists`);
  return { revision: result.revision, release: () => storage.delete(key, result.revision) };
}

/** Returns the reservations made before revision `before`, and the revision that was read. Deletes expired ones. */
export async function earlierReservations(
  { objects: { storage }, runtime }: ApiContext,
  namespace: string,
  before: Revision,
): Promise<{ readonly reservations: readonly Reservation[]; readonly revision: Revision }> {
  // A write to etcd succeeds even if this server's cache lags, and an older snapshot could lack earlier reservations.
  if (storage.revision() < before) await storage.sync?.();
  const { records, revision } = await storage.list({ prefix: prefixOf(namespace) });
  const reservations: Reservation[] = [];
  for (const record of records.filter(({ createRevision }) => createRevision < before)) {
    const reservation = decode(record);
    if (reservation.expires > runtime.clock.now()) reservations.push(reservation);
    else await storage.delete(record.key, record.modRevision);
  }
  return { reservations, revision };
}

function decode({ value }: StoredRecord): StoredReservation {
  return JSON.parse(new TextDecoder().decode(value)) as StoredReservation;
}
