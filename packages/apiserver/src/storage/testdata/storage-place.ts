import type { RetentionPolicy } from "../retention.ts";
import type { Storage } from "../storage.ts";

/** A backend under test. */
export interface StorageSubject {
  readonly name: string;
  /** Whether data outlives `close` and a new `open`. */
  readonly persistent: boolean;
  /** Whether concurrent writes commit in the order of the calls. Defaults to true. etcd does not promise it. */
  readonly ordered?: boolean;
  /** Runs a test with an empty fixture, then closes any stores left open. */
  run(body: (fixture: StorageFixture) => Promise<void>): Promise<void>;
}

/** The storage location and clock of one test. */
export interface StorageFixture {
  open(retention?: Partial<RetentionPolicy>): Promise<Storage>;
  /** Advances the store's clock. */
  advance(ms: number): Promise<void>;
}

/** Tests by name. */
export type ContractTests = Readonly<Record<string, (fixture: StorageFixture) => Promise<void>>>;
