import {
  causesText,
  type CustomResourceDefinition,
  internalError,
  isJsonArray,
  isJsonObject,
  type JsonObject,
  validateLabels,
} from "@meridian/kube";
import { messageOf, type Random } from "@meridian/runtime";
import {
  responseOf,
  reviewVersionOf,
  type WebhookClient,
  type WebhookClientConfig,
} from "../admission/webhook-client.ts";
import { parseMetadata } from "../decoding/decode-object.ts";
import { type ApiObject, asObject, type ConvertObjects } from "../resource/definition.ts";

interface ConversionWebhook {
  readonly clientConfig: WebhookClientConfig;
  readonly conversionReviewVersions: readonly string[];
}

const timeoutSeconds = 30;
const responseBytesMax = 256 * 1024 * 1024;

/** Returns a function that calls the CRD's conversion webhook, or `undefined` if its strategy is `None`. */
export function webhookConversion(
  crd: CustomResourceDefinition,
  { client, random }: { readonly client: WebhookClient; readonly random: Random },
): ConvertObjects | undefined {
  const { conversion, names } = crd.spec;
  if (conversion?.strategy !== "Webhook") return undefined;
  const { clientConfig, conversionReviewVersions } = conversion.webhook as unknown as ConversionWebhook;
  return async (objects, desiredAPIVersion) => {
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
