import { tryParseJson } from "@meridian/runtime/internal";
import { type Revision, StorageError, type StoredRecord } from "../storage.ts";
import type { EtcdClient } from "./etcd-client.ts";
import type { KeyRange, KeyValue } from "./messages.ts";

const format = "meridian etcd 1";

/** The JSON value of `PREFIX/format`. */
export interface Marker {
  readonly format: string;
  /** Added to etcd's revisions, so that they continue above those of the store that the data was migrated from. */
  readonly revisionOffset: number;
  /** `source` is a digest of the migrated store. */
  readonly migration?: { readonly source: string; readonly complete: boolean };
}

/**
 * The part of etcd that one cluster uses: the marker at `PREFIX/format`, and each storage key at `PREFIX/data` + key.
 * Translates keys and revisions in both directions.
 */
export class Keyspace {
  readonly prefix: string;
  readonly marker: Marker;
  /** The etcd revision at which the marker was last written. The cluster's history starts there. */
  readonly markerRevision: number;
  readonly markerKey: string;
  readonly data: Required<KeyRange>;

  private constructor(prefix: string, stored: KeyValue) {
    this.prefix = prefix;
    this.marker = parseMarker(stored);
    this.markerRevision = stored.modRevision;
    this.markerKey = stored.key;
    this.data = { key: `${prefix}/data`, rangeEnd: `${prefix}/datb` };
  }

  /**
   * Reads the marker of a prefix. If the prefix is empty, first writes the result of `initial`.
   * @throws StorageError `PrefixInUse` if the prefix has keys but no marker, `Corrupt`, and the errors of `client`.
   */
  static async claim(
    client: EtcdClient,
    initial: () => Omit<Marker, "format"> = () => ({ revisionOffset: 0 }),
  ): Promise<Keyspace> {
    const { prefix } = client;
    const key = `${prefix}/format`;
    const everything = { key: `${prefix}/`, rangeEnd: `${prefix}0` };
    for (;;) {
      const { kvs, header } = await client.range({ key });
      if (kvs[0] !== undefined) return new Keyspace(prefix, kvs[0]);
      const [foreign] = (await client.range({ ...everything, limit: 1, revision: header.revision })).kvs;
      if (foreign !== undefined) {
        throw new StorageError(
          "PrefixInUse",
          `the etcd prefix ${prefix}/ holds data that Meridian did not write, such as ${JSON.stringify(foreign.key)}; ` +
            "it may belong to a Kubernetes cluster, whose data Meridian cannot serve: use another --etcd-prefix",
        );
      }
      await client.txn({ ...everything, modRevision: 0 }, [{ put: { key, value: encodeMarker(initial()) } }]);
    }
  }

  etcdKey(key: string): string {
    return this.data.key + key;
  }

  etcdRevision(revision: Revision): number {
    return revision - this.marker.revisionOffset;
  }

  revision(etcdRevision: number): Revision {
    return (etcdRevision + this.marker.revisionOffset) as Revision;
  }

  record(stored: KeyValue): StoredRecord {
    return {
      key: stored.key.slice(this.data.key.length),
      // A copy, because a view would keep the whole response in memory.
      value: new Uint8Array(stored.value),
      modRevision: this.revision(stored.modRevision),
      createRevision: this.revision(stored.createRevision),
    };
  }
}

export function encodeMarker(marker: Omit<Marker, "format">): Uint8Array {
  return Buffer.from(JSON.stringify({ ...marker, format }));
}

function parseMarker({ key, value }: KeyValue): Marker {
  const marker = tryParseJson(Buffer.from(value).toString()) as Marker | null | undefined;
  if (marker?.format === format && Number.isSafeInteger(marker.revisionOffset)) return marker;
  throw new StorageError(
    "Corrupt",
    `the etcd key ${key} does not have the format "${format}"; use the version that wrote it, or another --etcd-prefix`,
  );
}
