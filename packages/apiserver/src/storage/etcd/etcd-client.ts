import { checkServerIdentity } from "node:tls";
import { Client, credentials, Metadata, type ServiceError } from "@grpc/grpc-js";
import { type Clock, messageOf } from "@meridian/runtime";
import { StorageError, type StorageErrorCode } from "../storage.ts";
import {
  compactMethod,
  type Condition,
  type KeyRange,
  type Method,
  type Operation,
  rangeMethod,
  type RangeRequest,
  type RangeResponse,
  statusMethod,
  txnMethod,
  txnRequest,
  type TxnResponse,
  watchMethod,
  type WatchResponse,
} from "./messages.ts";
import { RevisionAssembler } from "./revision-assembler.ts";
import type { EtcdOptions } from "./options.ts";

/** The timeout for reading etcd's revision, which is how a member that hangs is detected. */
const probeTimeoutMs = 2_000;
/** Above etcd's own timeout of 7 s, so that etcd can report why a write failed. */
const writeTimeoutMs = 10_000;
const readTimeoutMs = 30_000;

/** After these errors a request has certainly had no effect, except that etcd may apply the write that exceeds its quota. */
const errorCodes: readonly (readonly [RegExp, StorageErrorCode])[] = [
  [/required revision has been compacted/, "Compacted"],
  [/required revision is a future revision/, "FutureRevision"],
  [/request is too large|received message larger than max/, "TooLarge"],
  [/too many requests/, "Busy"],
  [/database space exceeded/, "EtcdFull"],
  [/^No connection established|etcdserver: (no leader|permission denied|user name is empty)/, "Unavailable"],
];

/** The member works, and every other member would refuse the request too. */
const permissionDenied = /etcdserver: permission denied/;
const compactionRemedy =
  "compaction needs etcd's root role: grant it to this server's user, or start etcd with --auto-compaction-retention and set --etcd-compaction-interval 0";

interface Connection {
  readonly url: string;
  readonly grpc: Client;
  /** Functions that cancel the reads and watches in flight. Writes are left to finish. */
  readonly cancels: Set<() => void>;
}

/** An open watch. */
export interface EtcdWatch {
  /** Asks for a progress notification. etcd ignores the request while the watch is catching up. */
  requestProgress(): void;
  /** Rejects when the watch ends. */
  readonly ended: Promise<never>;
}

/**
 * Sends all requests to one etcd member, and moves to the next when that one fails. It never retries: only the caller
 * knows whether that is safe. Every method rejects with a `StorageError`.
 */
export class EtcdClient implements Disposable {
  /** The prefix of all keys, without a trailing slash. */
  readonly prefix: string;
  readonly #clock: Clock;
  readonly #options: EtcdOptions;
  #connection: Connection | undefined;
  #connections = 0;
  #closed = false;

  constructor(clock: Clock, options: EtcdOptions) {
    this.prefix = `/${options.prefix ?? "registry"}/`.replaceAll(/\/+/g, "/").slice(0, -1);
    this.#clock = clock;
    this.#options = options;
  }

  /** Reads etcd's current revision, linearizably. */
  async revision(): Promise<number> {
    const request = { key: `${this.prefix}/`, countOnly: true };
    return (await this.#call(rangeMethod, request, { timeoutMs: probeTimeoutMs })).header.revision;
  }

  /** The current member's version, or `undefined` if etcd's access control does not let this user see it. */
  async version(): Promise<string | undefined> {
    try {
      return (await this.#call(statusMethod, {}, { timeoutMs: probeTimeoutMs })).version;
    } catch (error) {
      if (!permissionDenied.test(messageOf(error))) throw error;
      return undefined;
    }
  }

  range(request: RangeRequest): Promise<RangeResponse> {
    return this.#call(rangeMethod, request, { timeoutMs: readTimeoutMs });
  }

  /** Applies the operations atomically if the condition holds. */
  txn(condition: Condition, operations: readonly Operation[]): Promise<TxnResponse> {
    const request = txnRequest(condition, operations);
    return this.#call(txnMethod, request, { timeoutMs: writeTimeoutMs, isWrite: true });
  }

  /** Does nothing if the revision is already compacted. */
  async compact(revision: number): Promise<void> {
    await this.#call(compactMethod, { revision }, { timeoutMs: writeTimeoutMs }).catch((error: unknown) => {
      if (permissionDenied.test(messageOf(error)))
        throw new StorageError("Unavailable", `${messageOf(error)}; ${compactionRemedy}`);
      if (!hasCode(error, "Compacted")) throw error;
    });
  }

  watch(
    range: KeyRange & { startRevision: number },
    onResponse: (response: WatchResponse) => void,
  ): EtcdWatch {
    const connection = this.#connect();
    const { path, encode, decode } = watchMethod;
    const stream = connection.grpc.makeBidiStreamRequest(path, encode, decode, requireLeader());
    const revisions = new RevisionAssembler();
    let open = true;
    const ended = new Promise<never>((_, reject) => {
      const end = (reason: string): void => {
        if (!open) return;
        open = false;
        stream.cancel();
        this.#disconnect(connection);
        reject(new StorageError("Unavailable", `etcd at ${connection.url}: ${reason}`));
      };
      connection.cancels.add(() => end("the connection failed"));
      stream.on("error", (error: ServiceError) => end(error.details));
      stream.on("end", () => end("the watch ended"));
      stream.on("data", (response: WatchResponse) => {
        if (response.canceled) return end(response.cancelReason || "the watch fell behind a compaction");
        try {
          const complete = revisions.complete(response);
          if (open && complete !== undefined) onResponse(complete);
        } catch (error) {
          end(messageOf(error));
        }
      });
    });
    // Without fragments, etcd sends up to 1,000 revisions in one response, whatever their size.
    stream.write({ create: { ...range, fragment: true } });
    return {
      ended,
      requestProgress: () => {
        if (open) stream.write({ progress: {} });
      },
    };
  }

  [Symbol.dispose](): void {
    this.#closed = true;
    if (this.#connection !== undefined) this.#disconnect(this.#connection);
  }

  async #call<Request, Result>(
    { path, encode, decode }: Method<Request, Result>,
    request: Request,
    { timeoutMs, isWrite = false }: { readonly timeoutMs: number; readonly isWrite?: boolean },
  ): Promise<Result> {
    const connection = this.#connect();
    const { url, grpc, cancels } = connection;
    return new Promise((resolve, reject) => {
      let cancelReason: string | undefined;
      const call = grpc.makeUnaryRequest(
        path,
        encode,
        decode,
        request,
        requireLeader(),
        (error, response) => {
          stopTimer();
          cancels.delete(cancel);
          if (error === null) return resolve(response as Result);
          const reason = cancelReason ?? error.details;
          const code =
            errorCodes.find(([pattern]) => pattern.test(reason))?.[1] ??
            (isWrite ? "Indeterminate" : "Unavailable");
          const hasFailed = code === "Unavailable" || code === "Indeterminate";
          if (hasFailed && !permissionDenied.test(reason)) this.#disconnect(connection);
          reject(new StorageError(code, `etcd at ${url}: ${reason.replace(/\. Resolution note:.*/s, "")}`));
        },
      );
      const cancel = (reason = "the connection failed"): void => {
        cancelReason = reason;
        call.cancel();
      };
      const stopTimer = this.#clock.after(timeoutMs, () =>
        cancel(`no response within ${timeoutMs / 1_000} s`),
      );
      if (!isWrite) cancels.add(cancel);
    });
  }

  #connect(): Connection {
    if (this.#closed) throw new StorageError("Closed", "storage is closed");
    if (this.#connection !== undefined) return this.#connection;
    const { servers, tls } = this.#options;
    const url = servers[this.#connections++ % servers.length]!;
    this.#connection = { url, grpc: dial(new URL(url), tls), cancels: new Set() };
    return this.#connection;
  }

  #disconnect(connection: Connection): void {
    if (this.#connection !== connection) return;
    this.#connection = undefined;
    for (const cancel of connection.cancels) cancel();
    connection.grpc.close();
  }
}

export function hasCode(error: unknown, ...codes: readonly StorageErrorCode[]): boolean {
  return error instanceof StorageError && codes.includes(error.code);
}

/** Makes a member that has lost its quorum fail requests and end watches, instead of leaving them waiting. */
function requireLeader(): Metadata {
  const metadata = new Metadata();
  metadata.set("hasleader", "true");
  return metadata;
}

function dial(url: URL, tls: EtcdOptions["tls"]): Client {
  const host = url.hostname.replaceAll(/[[\]]/g, "");
  const isAddress = /^[\d.]+$|:/.test(host);
  const secure = url.protocol === "https:";
  const pem = (text: string | undefined): Buffer | null => (text === undefined ? null : Buffer.from(text));
  const channelCredentials = secure
    ? credentials.createSsl(pem(tls?.caPem), pem(tls?.privateKeyPem), pem(tls?.certificatePem), {
        checkServerIdentity: (_, certificate) => checkServerIdentity(host, certificate),
      })
    : credentials.createInsecure();
  return new Client(`dns:${url.hostname}:${url.port || (secure ? 443 : 80)}`, channelCredentials, {
    // grpc-js would send an IP address as the TLS server name, which Node refuses. The check above uses the real host.
    ...(secure && isAddress && { "grpc.ssl_target_name_override": "localhost" }),
    // A new client must open a new TCP connection, because the previous one may hang.
    "grpc.use_local_subchannel_pool": 1,
    "grpc.max_receive_message_length": -1,
    "grpc.enable_retries": 0,
    "grpc.enable_channelz": 0,
    "grpc.enable_http_proxy": 0,
    "grpc.service_config_disable_resolution": 1,
  });
}
