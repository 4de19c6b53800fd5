import { messageOf, type Runtime, whileWaiting } from "@meridian/runtime";
import { defaultRetention } from "../retention.ts";
import { type Storage, StorageError } from "../storage.ts";
import { EtcdClient, hasCode } from "./etcd-client.ts";
import { EtcdStore } from "./etcd-store.ts";
import { Keyspace } from "./keyspace.ts";
import type { EtcdOptions, EtcdStorageOptions } from "./options.ts";
import { Reflector, retryMs } from "./reflector.ts";

const logEveryMs = 5_000;

/** Implements `openEtcdStorage`. */
export async function openStore(runtime: Runtime, options: EtcdStorageOptions): Promise<Storage> {
  const { clock } = runtime;
  const client = new EtcdClient(clock, options);
  const parts = {
    clock,
    client,
    log: runtime.log.child({ component: "storage" }),
    retention: { ...defaultRetention, ...options.retention },
  };
  let store: EtcdStore | undefined;
  try {
    return await withRetries(runtime, { client, options }, async () => {
      checkVersion(await client.version());
      await Keyspace.claim(client, () => {
        options.onEmptyPrefix?.(client.prefix);
        return { revisionOffset: 0 };
      });
      store ??= new EtcdStore(
        parts,
        await Reflector.start(parts),
        options.compactionIntervalMs ?? 5 * 60_000,
      );
      await store.sync();
      return store;
    });
  } catch (error) {
    client[Symbol.dispose]();
    await store?.[Symbol.asyncDispose]();
    throw error;
  }
}

/** Consistent reads rely on progress notifications, which older versions could send ahead of events. */
function checkVersion(version: string | undefined): void {
  const [major, minor = 0, patch = 0] = (version ?? "").split(".").map((part) => Number.parseInt(part, 10));
  if (major !== 3 || minor > 5 || (minor === 5 && patch >= 13) || (minor === 4 && patch >= 31)) return;
  throw new StorageError(
    "EtcdTooOld",
    `etcd ${version} can report watch progress ahead of events, which would lose them; upgrade to 3.4.31, 3.5.13 or later`,
  );
}

/** Runs an idempotent step, and repeats it while etcd is unavailable, for up to `connectTimeoutMs`. */
export async function withRetries<T>(
  { clock, log }: Runtime,
  { client, options }: { readonly client: EtcdClient; readonly options: EtcdOptions },
  step: () => Promise<T>,
): Promise<T> {
  const { connectTimeoutMs = 20_000, servers, signal } = options;
  const deadlineMs = clock.monotonicMs() + connectTimeoutMs;
  /** The latest failures, one per member. */
  let failures: string[] = [];
  let logAtMs = 0;
  for (;;) {
    try {
      // The probe has a short timeout, so it skips a member that hangs.
      return await whileWaiting(client.revision().then(step), signal);
    } catch (error) {
      if (!hasCode(error, "Unavailable", "Indeterminate", "Busy", "Compacted")) throw error;
      failures = [...failures, messageOf(error)].slice(-servers.length);
    }
    const now = clock.monotonicMs();
    if (now >= deadlineMs) {
      throw new StorageError(
        "Unavailable",
        `etcd was not available within ${connectTimeoutMs / 1_000} s (${failures.join("; ")}); ` +
          "check that it is running, the URLs in --etcd-servers, and --etcd-cafile, --etcd-certfile and --etcd-keyfile",
      );
    }
    if (now >= logAtMs && failures.length === servers.length) {
      log.warn("waiting for etcd", { error: failures.join("; ") });
      logAtMs = now + logEveryMs;
    }
    await clock.sleep(retryMs, signal);
  }
}
