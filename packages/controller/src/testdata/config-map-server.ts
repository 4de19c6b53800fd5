import {
  configMapType as configMaps,
  expired,
  internalError,
  serviceUnavailable,
  tooManyRequests,
} from "@meridian/kube";
import type { ConfigMap, StatusError } from "@meridian/kube";
import type { HttpHandler, Runtime } from "@meridian/runtime";
import { FaultyHttp } from "../testing/faults/faulty-http.ts";
import { FakeApiServer } from "../testing/fake-api/fake-api-server.ts";

/** A convenience wrapper around `FakeApiServer` for informer tests, with ConfigMaps in namespace `n`. */
export class ConfigMapServer {
  readonly api: FakeApiServer;
  /** The fault injector to put in front of clients. */
  readonly box: FaultyHttp;
  /** Errors to return for the next requests, in order. */
  readonly refusals: StatusError[] = [];
  /** If true, every request gets a 503. */
  isUnavailable = false;

  constructor(runtime: Pick<Runtime, "clock" | "random">) {
    this.api = new FakeApiServer({ types: [configMaps], clock: runtime.clock });
    this.box = new FaultyHttp(runtime);
  }

  get version(): number {
    return this.api.version;
  }

  get lists(): number {
    return this.api.counts.list;
  }

  get watchesOpened(): number {
    return this.api.counts.watch;
  }

  get objects(): ReadonlyMap<string, ConfigMap> {
    return this.stateAt(Infinity);
  }

  /** The collection as it was at a version. */
  stateAt(version: number): ReadonlyMap<string, ConfigMap> {
    const objects = this.api.list<ConfigMap>(configMaps, version);
    return new Map(objects.map((object) => [`n/${object.metadata.name}`, object]));
  }

  /** Creates or changes an object. */
  put(name: string, data: Readonly<Record<string, string>>): void {
    const metadata = { namespace: "n", name };
    this.api.put<ConfigMap>({ apiVersion: "v1", kind: "ConfigMap", metadata, data });
  }

  remove(name: string): void {
    this.api.remove(configMaps, { namespace: "n", name });
  }

  /** Advances the resource version, as a write to another collection would. */
  tick(): void {
    this.api.tick();
  }

  /** Compacts the history up to the current version. */
  compact(): void {
    this.api.compact();
  }

  bookmark(): void {
    this.api.bookmark();
  }

  /** Replays a past event on all watches: the last one, or the one `back` events before it. */
  repeat(back: number): void {
    this.box.repeat(back);
  }

  /** Ends all watches; with `inside`, in the middle of a document. */
  endWatches(options: { readonly inside?: boolean } = {}): void {
    if (options.inside === true) this.box.cutWatches("inside");
    else this.api.endWatches();
  }

  /** Fails all watches with an ERROR event. */
  failWatches({ status }: StatusError): void {
    const { code, reason, message } = status;
    this.box.failWatches({
      code,
      reason,
      message,
    });
  }

  readonly handler: HttpHandler = async (request) => {
    const refusal =
      this.refusals.shift() ?? (this.isUnavailable ? serviceUnavailable("the server is away") : undefined);
    if (refusal === undefined) return this.api.handler(request);
    const body = new TextEncoder().encode(JSON.stringify(refusal.status));
    return { status: refusal.status.code, headers: { "content-type": "application/json" }, body };
  };
}

/** Typical errors from an overloaded server. */
export const refusals: Readonly<Record<string, () => StatusError>> = {
  busy: () => tooManyRequests("later", 1),
  broken: () => internalError("etcd is away"),
  gone: () => expired("gone"),
};
