import assert from "node:assert/strict";
import type {
  Disk,
  Endpoint,
  Logger,
  Network,
  Runtime,
  StreamConnection,
  TcpConnection,
} from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import { Zone, parseZoneFile } from "@meridian/dns";
import { fixedZone } from "../../conformance/differential-zones.ts";

/** Builds a small zone with every kind of answer. */
export function fuzzZone(text: string = fixedZone.text): Zone {
  const { zone, problems } = parseZoneFile(text, { origin: "p.test" });
  assert.ok(zone !== undefined, JSON.stringify(problems));
  return zone;
}

/** A logger that ignores warnings and fails on errors, which no input may cause. */
const strictLogger: Logger = {
  error(message, fields) {
    throw new Error(`logged as an error: ${message}`, { cause: fields?.["error"] });
  },
  warn() {},
  info() {},
  debug() {},
  child: () => strictLogger,
};

/**
 * Builds a runtime with a frozen clock and seeded randomness. Each target supplies the network and disk that it needs.
 */
export function fuzzRuntime(
  parts: { readonly network?: Partial<Network>; readonly disk?: Disk } = {},
): Runtime {
  const { runtime } = new Simulation({ seed: 1 }).node({ name: "dns", addresses: ["192.0.2.53"] });
  const network = new Proxy({} as Network, {
    get: (_target, name) =>
      (parts.network as Record<string | symbol, unknown> | undefined)?.[name] ??
      (() => Promise.reject(new Error(`no ${String(name)} here`))),
  });
  return {
    ...runtime,
    network,
    log: strictLogger,
    ...(parts.disk === undefined ? {} : { disk: parts.disk }),
  };
}

/** An in-memory disk whose writes are durable immediately. */
export class MemoryDisk implements Disk {
  readonly files: Map<string, Uint8Array> = new Map();

  async read(path: string): Promise<Uint8Array | undefined> {
    return this.files.get(path);
  }

  async replace(path: string, content: Uint8Array): Promise<void> {
    this.files.set(path, content);
  }

  async remove(path: string): Promise<void> {
    this.files.delete(path);
  }

  async list(): Promise<readonly string[]> {
    return [...this.files.keys()];
  }

  async openLog(path: string): ReturnType<Disk["openLog"]> {
    const { files } = this;
    const content = (): Uint8Array => files.get(path) ?? new Uint8Array();
    files.set(path, content());
    return {
      get sizeBytes() {
        return content().length;
      },
      append: async (octets) => void files.set(path, Buffer.concat([content(), octets])),
      sync: async () => {},
      truncate: async (sizeBytes) => void files.set(path, content().slice(0, sizeBytes)),
      close: async () => {},
    };
  }
}

/** An accepted connection that holds the server's output buffers, uncopied, until it is flushed. */
export class BufferedConnection implements StreamConnection {
  readonly local: Endpoint = { address: "192.0.2.53", port: 53 };
  readonly remote: Endpoint;
  congested = false;
  paused = false;
  ended: "open" | "ended" | "destroyed" = "open";
  readonly #queued: Uint8Array[] = [];
  readonly #sent: Uint8Array[] = [];

  constructor(remote: Endpoint) {
    this.remote = remote;
  }

  get sent(): Uint8Array {
    return Buffer.concat(this.#sent);
  }

  send(octets: Uint8Array): boolean {
    assert.notEqual(this.ended, "destroyed", "a write to a destroyed connection");
    this.#queued.push(octets);
    return false;
  }

  /** Call it before reporting a drain or a close, after which the server may free its buffers. */
  flush(): void {
    this.#sent.push(Buffer.concat(this.#queued.splice(0)));
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    this.paused = false;
  }

  secure(): void {}

  end(): void {
    if (this.ended === "open") this.ended = "ended";
  }

  destroy(): void {
    this.ended = "destroyed";
  }
}

/** A connection to a fake server that answers the first message with the given bytes, in chunks, and then closes. */
export function answeringConnection(
  to: Endpoint,
  answer: (asked: Uint8Array) => readonly Uint8Array[],
): TcpConnection {
  let tell: (asked: Uint8Array) => void = () => {};
  const asked = new Promise<Uint8Array>((resolve) => (tell = resolve));
  return {
    local: { address: "192.0.2.53", port: 40_000 },
    remote: to,
    received: (async function* () {
      yield* answer(await asked);
    })(),
    write: async (octets) => tell(octets.slice()),
    end: async () => {},
    destroy: () => tell(new Uint8Array(2)),
    [Symbol.asyncDispose]: async () => {},
  };
}

/** Splits bytes into chunks. Each byte of `lengths` is a chunk's length, and 0 means the remainder. */
export function inPieces(octets: Uint8Array, lengths: Uint8Array): readonly Uint8Array[] {
  const pieces: Uint8Array[] = [];
  let at = 0;
  for (const length of lengths) {
    if (at >= octets.length || length === 0) break;
    pieces.push(octets.slice(at, at + length));
    at += length;
  }
  if (at < octets.length) pieces.push(octets.slice(at));
  return pieces;
}

/** Splits a stream into length-prefixed messages. Trailing bytes are an error. */
export function framesOf(octets: Uint8Array): readonly Uint8Array[] {
  const frames: Uint8Array[] = [];
  let at = 0;
  while (at < octets.length) {
    const end = at + 2 + ((octets[at]! << 8) | octets[at + 1]!);
    assert.ok(end <= octets.length, "a frame is cut short");
    frames.push(octets.subarray(at + 2, end));
    at = end;
  }
  return frames;
}
