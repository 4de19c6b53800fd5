import { hash } from "node:crypto";
import type { EventRecorder } from "@meridian/controller";
import type { Logger } from "@meridian/runtime";
import type { DnsEndpoint } from "../resources/dns-endpoint.ts";
import { identityOf, type IndexedEndpoint } from "./indexed-endpoint.ts";
import type { EndpointProblem, RecordIndex } from "./record-index.ts";

export interface RefusalEventsOptions {
  readonly events: Pick<EventRecorder, "record">;
  readonly log: Pick<Logger, "warn">;
  readonly index: Pick<RecordIndex, "sizeOf">;
  readonly read: (key: string) => IndexedEndpoint | undefined;
}

/** How many messages are remembered per object, in addition to one per record set. Beyond that, an event may be repeated. */
const spareMessages = 8;
/** Further problems get no event until the object changes. The event recorder would drop them anyway. */
const messagesMax = 1_000;

/** Records one event for each new problem of an object's records, and logs the first after each change to the object. */
export class RefusalEvents {
  readonly #options: RefusalEventsOptions;
  /** Hashes, because a message can quote a name of any length. */
  readonly #reported = new Map<string, Set<string>>();
  /** Cached, because reading an object takes time in proportion to its records, each of which may have a problem. */
  readonly #objects = new Map<string, DnsEndpoint>();

  constructor(options: RefusalEventsOptions) {
    this.#options = options;
  }

  report({ key, message }: EndpointProblem): void {
    const { events, log, index, read } = this.#options;
    const reported = this.#reported.getOrInsertComputed(key, () => new Set<string>());
    if (reported.size >= messagesMax) return;
    const id = hash("sha256", message, "binary");
    if (reported.has(id)) return;
    if (reported.size >= index.sizeOf(key) + spareMessages) reported.clear();
    reported.add(id);
    const object = this.#objects.get(key) ?? read(key)?.object;
    if (object === undefined) return;
    if (!this.#objects.has(key)) {
      this.#objects.set(key, identityOf(object));
      log.warn("a DNSEndpoint has records that are not served", { dnsEndpoint: key, problem: message });
    }
    events.record(object, { type: "Warning", reason: "RecordRefused", message });
  }

  onChanged(key: string): void {
    if (this.#reported.get(key)?.size === messagesMax) this.#reported.delete(key);
    this.#objects.delete(key);
  }

  onDeleted(key: string): void {
    this.#objects.delete(key);
    this.#reported.delete(key);
  }
}
