import type { EventRecorder } from "@meridian/controller";
import type { Logger } from "@meridian/runtime";
import type { DnsEndpoint } from "../resources/dns-endpoint.ts";
import { shortenMiddle } from "../text/short-text.ts";
import type { RefusedRecord } from "./challenge-records.ts";

/** Records an event on a DNSEndpoint, and logs it, whenever its refused challenges change. */
export class ChallengeEvents {
  readonly #events: Pick<EventRecorder, "record">;
  readonly #log: Pick<Logger, "warn">;
  /** The events whose problems still exist, as the object's UID and the message, by the object's key. */
  readonly #recorded = new Map<string, string>();

  constructor(events: Pick<EventRecorder, "record">, log: Pick<Logger, "warn">) {
    this.#log = log;
    this.#events = events;
  }

  report(key: string, object: DnsEndpoint, refused: readonly RefusedRecord[]): void {
    const [first] = refused;
    if (first === undefined) return this.forget(key);
    const more = refused.length > 1 ? ` (and ${refused.length - 1} more)` : "";
    const message = shortenMiddle(`${first.name} ${first.type}${more} is not served: ${first.reason}`);
    const id = `${object.metadata.uid} ${message}`;
    if (this.#recorded.get(key) === id) return;
    this.#recorded.set(key, id);
    this.#log.warn("a DNSEndpoint has ACME challenges that are not served", {
      dnsEndpoint: key,
      problem: message,
    });
    this.#events.record(object, { type: "Warning", reason: "ChallengeRefused", message });
  }

  forget(key: string): void {
    this.#recorded.delete(key);
  }
}
