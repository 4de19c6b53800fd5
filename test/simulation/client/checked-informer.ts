import { Informer, type KubeClient } from "@meridian/controller";
import { deepEqual, objectKey, type KubeObject, type ResourceType } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import { collectionKey } from "../fleet/application.ts";
import type { WriteLog } from "../observation/write-log.ts";

export interface CheckedInformerOptions {
  /** Identifies the informer in violation messages. */
  readonly name: string;
  readonly client: KubeClient;
  readonly type: ResourceType;
  readonly writeLog: WriteLog;
  readonly onViolation: (message: string) => void;
}

type Object = KubeObject & { readonly spec?: unknown; readonly status?: unknown };

/** An informer whose cache is compared with the store's history at each version. Its events are checked too. */
export class CheckedInformer {
  readonly #options: CheckedInformerOptions;
  readonly #informer: Informer<Object>;
  /** The objects that the event handler has received, by key. */
  readonly #delivered = new Map<string, KubeObject>();
  #version = "";

  constructor(runtime: Runtime, options: CheckedInformerOptions) {
    this.#options = options;
    const { client, type } = options;
    this.#informer = new Informer<Object>(runtime, { client, type, pageSize: 3 });
    this.#informer.addHandler({
      onAdd: (object) => this.#onEvent("added", object),
      onUpdate: (old, object) => this.#onEvent("updated", object, old),
      onDelete: (object) => this.#onEvent("deleted", object),
    });
    void this.#informer.run(new AbortController().signal);
  }

  /** Checks the cache if its version has changed since the last call. Returns whether it had changed. */
  check(): boolean {
    const { version } = this.#informer;
    if (version === this.#version) return false;
    this.#version = version;
    const { writeLog, type, name } = this.#options;
    const expected = writeLog.at(collectionKey(type), Number(version));
    const found = new Map(
      this.#informer.lister.list().map((object) => [keyOf(type, object), object] as const),
    );
    for (const [key, event] of expected) {
      const object = found.get(key);
      if (object === undefined) this.#report(`${name} at version ${version} lacks ${key}`);
      else if (object.metadata.resourceVersion !== String(event.revision)) {
        const has = object.metadata.resourceVersion ?? "none";
        this.#report(
          `${name} at version ${version} has ${key} at ${has}, but the store has ${event.revision}`,
        );
      } else if (!isSame(object, writeLog.decode<Object>(event)))
        this.#report(`${name} at version ${version} differs from the store in the content of ${key}`);
    }
    for (const key of found.keys())
      if (!expected.has(key)) this.#report(`${name} at version ${version} has ${key}, which does not exist`);
    return true;
  }

  /** Checks that the cache and the event handler have received every write up to `untilMs`. */
  checkCaughtUp(untilMs: number): void {
    const { writeLog, type, name } = this.#options;
    const newest = writeLog.newestOf(collectionKey(type), untilMs);
    const { version, lister } = this.#informer;
    if (Number(version) < newest)
      this.#report(`${name} is still at version ${version}; the store is at ${newest}`);
    const shown = lister.list();
    const isHandlerBehind =
      this.#delivered.size !== shown.length ||
      shown.some(
        (object) =>
          this.#delivered.get(objectKey(object.metadata))?.metadata.resourceVersion !==
          object.metadata.resourceVersion,
      );
    if (isHandlerBehind) this.#report(`the handler of ${name} was not notified of every cached object`);
  }

  #onEvent(what: "added" | "updated" | "deleted", object: KubeObject, old?: KubeObject): void {
    const key = objectKey(object.metadata);
    const known = this.#delivered.get(key);
    const { name } = this.#options;
    if ((what === "added") !== (known === undefined))
      this.#report(
        `the handler of ${name} was notified that ${key} was ${what}, but ${known ? "already has" : "does not have"} it`,
      );
    if (old !== undefined && old.metadata.resourceVersion !== known?.metadata.resourceVersion)
      this.#report(
        `the handler of ${name} received an update of ${key} from a version that it never received`,
      );
    if (
      what === "updated" &&
      Number(object.metadata.resourceVersion) <= Number(known?.metadata.resourceVersion)
    )
      this.#report(
        `the handler of ${name} received an update of ${key} whose resource version did not increase`,
      );
    if (what === "deleted") this.#delivered.delete(key);
    else this.#delivered.set(key, object);
  }

  #report(message: string): void {
    this.#options.onViolation(message);
  }
}

function keyOf(type: ResourceType, object: KubeObject): string {
  return `${collectionKey(type)}${objectKey(object.metadata)}`;
}

/** Compares the UID, labels, spec and status of a cached object with the stored one. */
function isSame(cached: Object, stored: Object | undefined): boolean {
  return (
    stored !== undefined &&
    cached.metadata.uid === stored.metadata.uid &&
    deepEqual(cached.metadata.labels, stored.metadata.labels) &&
    deepEqual(cached.spec, stored.spec) &&
    deepEqual(cached.status, stored.status)
  );
}
