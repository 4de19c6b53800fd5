import type { ApiError, RequestSubject } from "@meridian/controller";
import { objectKey } from "@meridian/kube";
import type { Clock } from "@meridian/runtime";
import type { RejectedWrites } from "../state/cluster-state.ts";
import { groupBy } from "../text/group-by.ts";
import { shortText } from "../text/short-text.ts";
import { isTooLargeWrite, isRejectedOrWebhookDown } from "./api-errors.ts";

/** Longer than an API server takes to load its roles, during which it denies everything. */
const lastingMs = 5_000;
/** Rejected writes are retried within a minute, so one that is not repeated for this long is no longer needed. */
const expiryMs = 90_000;
const messageLengthMax = 300;
const writeVerbs: ReadonlySet<string> = new Set(["create", "update", "patch", "apply", "delete"]);

interface Rejection extends Omit<RejectedWrites, "count"> {
  /** Both are monotonic milliseconds. */
  readonly firstMs: number;
  readonly lastMs: number;
}

/**
 * Tracks the writes that the API server keeps rejecting and that no condition can report: those to statuses, and to
 * objects in the operator's namespace or in none. Call `observe` from the client's `onResponse`.
 */
export class RejectedWriteTracker {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #namespace: string;
  readonly #rejections = new Map<string, Rejection>();

  constructor(clock: Pick<Clock, "monotonicMs">, operatorNamespace: string) {
    this.#clock = clock;
    this.#namespace = operatorNamespace;
  }

  observe(subject: RequestSubject, error?: ApiError): void {
    const { verb, resource: type, subresource, namespace } = subject;
    const isStatus = subresource === "status";
    const isOwn = namespace === undefined || namespace === this.#namespace;
    if (!writeVerbs.has(verb) || !(isStatus || isOwn) || type.startsWith("events")) return;
    const resource = isStatus ? `${type}/status` : type;
    const object = objectKey(subject);
    const key = `${resource} ${object}`;
    const lastMs = this.#clock.monotonicMs();
    // The reason `StatusTooLarge` reports a status that does not fit.
    if (error === undefined || (isStatus && isTooLargeWrite(error))) this.#rejections.delete(key);
    else if (isRejectedOrWebhookDown(error)) {
      // The first message is kept, because each change of it would be published.
      const first = this.#rejections.get(key);
      const message = first?.message ?? publishedMessage(type, error);
      this.#rejections.set(key, { resource, object, message, firstMs: first?.firstMs ?? lastMs, lastMs });
    }
  }

  /** One entry per resource, sorted. */
  list(): readonly RejectedWrites[] {
    const oldestMs = this.#clock.monotonicMs() - expiryMs;
    for (const [key, { lastMs }] of this.#rejections) if (lastMs < oldestMs) this.#rejections.delete(key);
    const lasting = [...this.#rejections.values()].filter(
      ({ firstMs, lastMs }) => lastMs - firstMs >= lastingMs,
    );
    return groupBy(lasting, ({ resource }) => resource)
      .map((group) => {
        const [{ resource, object, message }] = group;
        return { resource, object, message, count: group.length };
      })
      .sort((a, b) => (a.resource < b.resource ? -1 : 1));
  }
}

/** The message of the problem and of the Event `WritesRejected`. */
export function rejectedWritesText({ resource, object, message, count }: RejectedWrites): string {
  const more = count > 1 ? ` and ${count - 1} more` : "";
  return `the API server rejects writes to ${resource} (${object}${more}): ${message}`;
}

/** Omits the message for Secrets, because a policy can quote the object. */
function publishedMessage(resource: string, { code, status, message }: ApiError): string {
  return resource === "secrets" ? `HTTP ${code}` : shortText(status?.message ?? message, messageLengthMax);
}
