import {
  causesText,
  type CustomResourceDefinition,
  internalError,
  isJsonArray,
  isJsonObject,
  type JsonObject,
  tooManyRequests,
  validateLabels,
} from "@meridian/kube";
import { type Clock, messageOf } from "@meridian/runtime";
import {
  responseOf,
  reviewVersionOf,
  type WebhookClient,
  type WebhookClientConfig,
} from "../admission/webhook-client.ts";
import type { ApiContext } from "../context/api-context.ts";
import { parseMetadata } from "../decoding/decode-object.ts";
import { type ApiObject, asObject, type ConvertObjects } from "../resource/definition.ts";

interface ConversionWebhook {
  readonly clientConfig: WebhookClientConfig;
  readonly conversionReviewVersions: readonly string[];
}

const timeoutSeconds = 30;
/** A call has one object of up to 4 MiB, or a batch of small ones. */
const responseBytesMax = 16 * 1024 * 1024;
/** Per CRD, so that a hanging webhook delays no other. Small calls have their own limit and do not wait for lists. */
const callsMax = { small: 64, large: 2 };
const smallBytesMax = 256 * 1024;

/** Returns a function that calls the CRD's conversion webhook, or `undefined` if its strategy is `None`. */
export function webhookConversion(
  crd: CustomResourceDefinition,
  client: WebhookClient,
  { closing, runtime: { clock, random } }: ApiContext,
): ConvertObjects | undefined {
  const { conversion, names } = crd.spec;
  if (conversion?.strategy !== "Webhook") return undefined;
  const { clientConfig, conversionReviewVersions } = conversion.webhook as unknown as ConversionWebhook;
  const small = new CallQueue(clock, callsMax.small);
  const large = new CallQueue(clock, callsMax.large);
  const call = async (objects: readonly ApiObject[], desiredAPIVersion: string): Promise<ApiObject[]> => {
    const review = {
      kind: "ConversionReview",
      apiVersion: `apiextensions.k8s.io/${reviewVersionOf(conversionReviewVersions)}`,
      request: { uid: random.uuid(), desiredAPIVersion, objects },
    };
    try {
      const received = await client.call({ clientConfig, review, timeoutSeconds, responseBytesMax });
      const converted = convertedObjectsOf(responseOf(received, review));
      if (converted.length !== objects.length)
        throw new Error(`returned ${converted.length} objects, expected ${objects.length}`);
      return objects.map((original, index) =>
        checked(converted[index], { ...original, apiVersion: desiredAPIVersion }),
      );
    } catch (error) {
      throw internalError(
        `conversion webhook for ${objects[0]?.apiVersion}, Kind=${names.kind} failed: ${messageOf(error)}`,
      );
    }
  };
  return (load, apiVersion, storedBytes = 0) =>
    (storedBytes > smallBytesMax ? large : small).run(() => {
      closing.throwIfAborted();
      return call(load(), apiVersion);
    });
}

/** Limits concurrent calls. The others wait in order, up to the timeout of a call. */
class CallQueue {
  readonly #clock: Clock;
  readonly #waiting = new Set<() => void>();
  #free: number;

  constructor(clock: Clock, limit: number) {
    this.#clock = clock;
    this.#free = limit;
  }

  async run<T>(call: () => Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free--;
    else await this.#wait();
    try {
      return await call();
    } finally {
      const [next] = this.#waiting;
      if (next === undefined) this.#free++;
      else next();
    }
  }

  #wait(): Promise<void> {
    return new Promise((resolve, reject) => {
      const start = (): void => {
        this.#waiting.delete(start);
        cancelTimeout();
        resolve();
      };
      const cancelTimeout = this.#clock.after(timeoutSeconds * 1_000, () => {
        this.#waiting.delete(start);
        reject(tooManyRequests("too many requests are waiting for the conversion webhook", 1));
      });
      this.#waiting.add(start);
    });
  }
}

function convertedObjectsOf({ convertedObjects = [], result }: JsonObject): readonly unknown[] {
  const { message, status } = isJsonObject(result) ? result : ({} as JsonObject);
  if (status !== "Success")
    throw new Error(
      typeof message === "string" && message !== "" ? message : "response.result.status was not 'Success'",
    );
  return isJsonArray(convertedObjects) ? convertedObjects : [];
}

/** Checks the identity of a converted object. Of its metadata, a webhook can change only labels and annotations. */
function checked(value: unknown, expected: ApiObject): ApiObject {
  const subject = `converted object "${expected.metadata.name}"`;
  if (!isJsonObject(value)) throw new Error(`${subject} is not a JSON object`);
  const converted = asObject({ ...value, metadata: parseMetadata(value["metadata"]) });
  const identityOf = ({ apiVersion, kind, metadata: { name, namespace, uid } }: ApiObject) =>
    new Map(Object.entries({ apiVersion, kind, name, namespace, uid }));
  const actual = identityOf(converted);
  for (const [field, wanted] of identityOf(expected))
    if (actual.get(field) !== wanted)
      throw new Error(`${subject} must have ${field} ${wanted}, not ${actual.get(field)}`);

  const { annotations, labels } = converted.metadata;
  const causes = validateLabels(labels ?? {}, "metadata.labels");
  if (causes.length > 0) throw new Error(`${subject} is invalid: ${causesText(causes)}`);
  const { annotations: _, labels: __, ...kept } = expected.metadata;
  return {
    ...converted,
    metadata: { ...kept, ...(labels && { labels }), ...(annotations && { annotations }) },
  };
}
