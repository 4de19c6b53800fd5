import {
  applyJsonPatch,
  forbidden,
  internalError,
  isJsonArray,
  isJsonObject,
  type Json,
  type JsonObject,
  StatusError,
} from "@meridian/kube";
import { forEachParallel, messageOf } from "@meridian/runtime";
import { bodyBytesMax } from "../../http/body.ts";
import { decodeJson, encodeJson } from "../../json/json-text.ts";
import { type ApiObject, groupResourceOf, type ServedResource } from "../../resource/definition.ts";
import { responseOf, reviewVersionOf, type WebhookClient } from "../webhook-client.ts";
import type { Webhook } from "./configuration.ts";
import { Evaluation } from "./evaluation.ts";
import type { Review, Reviewer } from "./review.ts";

/** Leaves room for a Base64 patch that replaces an object of the maximum size. */
const responseBytesMax = 8 * 1024 * 1024;
/** The total size of the objects in the concurrent calls for one write. */
const callsBytesMax = 8 * 1024 * 1024;
/** This many concurrent calls are always allowed. */
const callsMin = 4;

/** Calls admission webhooks for one attempt to write. */
export class WebhookDispatcher {
  readonly #reviewer: Reviewer;
  readonly #client: WebhookClient;

  constructor(reviewer: Reviewer, client: WebhookClient) {
    this.#reviewer = reviewer;
    this.#client = client;
  }

  /** Returns the patched object, or `undefined` if the webhook does not match. */
  async mutate(webhook: Webhook, object: ApiObject): Promise<ApiObject | undefined> {
    const resource = this.#match(webhook, object);
    const review = resource && (await this.#reviewFor(webhook, resource, object));
    if (review === undefined) return undefined;
    const patch = await this.#call(webhook, review, patchOf);
    if (patch === undefined || patch.length === 0) return object;
    const subject = `admission webhook "${webhook.name}"`;
    if (review.object === null)
      throw internalError(
        `${subject} attempted to modify the object, which is not supported for this operation`,
      );
    try {
      return await this.#reviewer.adopt(applyJsonPatch(review.object, patch), review, object);
    } catch (error) {
      throw internalError(`${subject} returned a patch that cannot be applied: ${messageOf(error)}`);
    }
  }

  /** Calls the webhooks concurrently. If several reject the write, reports the first in the list. */
  async validate(webhooks: readonly Webhook[], object: ApiObject): Promise<void> {
    const rejections = new Map<Webhook, unknown>();
    const matching = webhooks.flatMap((webhook) => {
      const resource = this.#match(webhook, object);
      return resource === undefined ? [] : { webhook, resource };
    });
    await forEachParallel(
      matching,
      this.#callsMax(matching.length, object),
      async ({ webhook, resource }) => {
        try {
          const review = await this.#reviewFor(webhook, resource, object);
          if (review !== undefined) await this.#call(webhook, review, noPatchOf);
        } catch (error) {
          rejections.set(webhook, error);
        }
      },
    );
    for (const webhook of webhooks) if (rejections.has(webhook)) throw rejections.get(webhook);
  }

  /** Each call holds its own copies of the object, so a large one goes to fewer webhooks at a time. */
  #callsMax(count: number, object: ApiObject): number {
    if (count <= callsMin) return count;
    const bytes = encodeJson([object, this.#reviewer.request.oldObject]).length;
    return Math.min(count, Math.max(callsMin, Math.floor(callsBytesMax / bytes)));
  }

  #match(webhook: Webhook, object: ApiObject): ServedResource | undefined {
    return this.#reviewer.match({ ...webhook, resourceRules: webhook.rules ?? [] }, object);
  }

  /** Returns `undefined` if the webhook's match conditions exclude the write. */
  async #reviewFor(
    webhook: Webhook,
    resource: ServedResource,
    object: ApiObject,
  ): Promise<Review | undefined> {
    const reviewer = this.#reviewer;
    const review = await reviewer.review(resource, object);
    if (webhook.matchConditions === undefined) return review;
    const evaluation = await Evaluation.start(reviewer, review);
    try {
      return evaluation.matches(webhook.matchConditions) ? review : undefined;
    } catch (error) {
      if (webhook.failurePolicy === "Ignore") return undefined;
      throw forbidden(groupResourceOf(resource.definition), reviewer.nameOf(object), messageOf(error));
    }
  }

  /**
   * Returns the patch of a webhook that allows the write, or `undefined` after a failure that its policy ignores.
   *
   * @throws StatusError if the webhook denies the write or the call fails.
   */
  async #call(
    webhook: Webhook,
    { object, oldObject, request }: Review,
    readPatch: (response: JsonObject) => readonly Json[],
  ): Promise<readonly Json[] | undefined> {
    const { runtime } = this.#reviewer.context;
    const review = {
      kind: "AdmissionReview",
      apiVersion: `admission.k8s.io/${reviewVersionOf(webhook.admissionReviewVersions)}`,
      request: { uid: runtime.random.uuid(), ...request, object, oldObject },
    };
    let stage = "failed to call webhook";
    let response: JsonObject;
    let patch: readonly Json[];
    try {
      const { clientConfig, timeoutSeconds } = webhook;
      const received = await this.#client.call({ clientConfig, timeoutSeconds, review, responseBytesMax });
      stage = "received invalid webhook response";
      response = responseOf(received, review);
      const isLegacy = review.apiVersion.endsWith("/v1beta1");
      patch = readPatch(isLegacy && response["patch"] ? { ...response, patchType: "JSONPatch" } : response);
    } catch (error) {
      const message = `failed calling webhook "${webhook.name}": ${stage}: ${messageOf(error)}`;
      if (webhook.failurePolicy !== "Ignore") throw internalError(message);
      runtime.log.warn("admission webhook failed; ignored by its failurePolicy", { error: message });
      return undefined;
    }
    const { allowed, status, warnings = [] } = response;
    for (const warning of isJsonArray(warnings) ? warnings : [])
      if (typeof warning === "string" && warning !== "") this.#reviewer.request.warn(warning);
    if (allowed !== true) throw denial(webhook, isJsonObject(status) ? status : {});
    return patch;
  }
}

function patchOf({ patch, patchType }: JsonObject): readonly Json[] {
  if (!patch && !patchType) return [];
  if (!patchType) throw new Error("webhook returned response.patch but not response.patchType");
  if (!patch) throw new Error("webhook returned response.patchType but not response.patch");
  if (patchType !== "JSONPatch") throw new Error("response.patchType must be JSONPatch");
  const bytes = typeof patch === "string" ? Buffer.from(patch, "base64") : undefined;
  if (bytes !== undefined && bytes.length > bodyBytesMax)
    throw new Error(
      `response.patch exceeds the limit of ${bodyBytesMax} bytes; patch only the fields that change`,
    );
  const operations = bytes && (decodeJson(bytes.toString()).value ?? []);
  if (!Array.isArray(operations))
    throw new Error("response.patch must be the Base64 encoding of a JSON array");
  return operations as readonly Json[];
}

function noPatchOf({ patch, patchType }: JsonObject): readonly Json[] {
  if (patch || patchType)
    throw new Error(`validating webhook may not return response.${patch ? "patch" : "patchType"}`);
  return [];
}

/** Passes the webhook's status on to the client, with a code of at least 400. */
function denial(webhook: Webhook, { code, details, message, reason }: JsonObject): StatusError {
  const explanation = [message, reason].find(
    (text): text is string => typeof text === "string" && text !== "",
  );
  return new StatusError({
    kind: "Status",
    apiVersion: "v1",
    metadata: {},
    status: "Failure",
    message: `admission webhook "${webhook.name}" denied the request${explanation === undefined ? " without explanation" : `: ${explanation}`}`,
    ...(typeof reason === "string" && reason !== "" && { reason }),
    ...(isJsonObject(details) && { details }),
    code: typeof code === "number" && Number.isInteger(code) && code >= 400 && code <= 599 ? code : 400,
  });
}
