import type { RetentionPolicy } from "../retention.ts";

/** Where the data is in etcd, and how to connect. */
export interface EtcdOptions {
  /** The members' client URLs, such as `https://10.0.0.1:2379`. They are tried in order. */
  readonly servers: readonly string[];
  /** For `https` URLs: the CA, by default the system's, and a client certificate. All are PEM texts. */
  readonly tls?:
    | {
        readonly caPem?: string | undefined;
        readonly certificatePem?: string | undefined;
        readonly privateKeyPem?: string | undefined;
      }
    | undefined;
  /** The prefix of all keys. Defaults to `/registry`. */
  readonly prefix?: string | undefined;
  /** How long to retry while etcd is unreachable at the start. Defaults to 20 s. */
  readonly connectTimeoutMs?: number | undefined;
  /** Cancels opening or migrating, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** Options for `openEtcdStorage`. */
export interface EtcdStorageOptions extends EtcdOptions {
  /** How often to compact etcd, and the minimum age of what is compacted. Defaults to 5 minutes; 0 disables it. */
  readonly compactionIntervalMs?: number | undefined;
  /** Overrides parts of the default history retention of this server's watch cache. */
  readonly retention?: Partial<RetentionPolicy>;
  /** Called before an empty prefix is initialized. If it throws, opening fails and the prefix stays empty. */
  readonly onEmptyPrefix?: ((prefix: string) => void) | undefined;
}

/** The outcome of `migrateToEtcd`. */
export interface MigrationResult {
  /** The number of records in the source. */
  readonly records: number;
  /** True if an earlier run had finished, so that nothing was written. */
  readonly alreadyComplete: boolean;
}
