import {
  deepEqual,
  isJsonArray,
  isJsonObject,
  type Json,
  type JsonObject,
  type Status,
} from "@meridian/kube";

/** The part of a response that must be the same on both servers. */
export interface Outcome {
  readonly code: number;
  /** The reason and field of each cause of a 422 response. */
  readonly causes: readonly string[];
  /** The returned object, without the values that each server chooses for itself. */
  readonly object?: Json;
  /** The error message. It is shown with a difference, but not compared. */
  readonly message?: string;
}

export function outcomeOf(code: number, body: JsonObject): Outcome {
  if (code < 300) return { code, causes: [], object: comparable(body) };
  const { details, message = "" } = body as unknown as Status;
  const causes = code === 422 ? (details?.causes ?? []) : [];
  return { code, message, causes: [...new Set(causes.map(({ reason, field }) => `${reason} ${field}`))] };
}

/** Describes each way in which our outcome differs from kube-apiserver's. */
export function differences(real: Outcome, ours: Outcome): readonly string[] {
  if (real.code !== ours.code && ![real, ours].every(({ code }) => code === 422 || code < 300)) {
    return [`status ${ours.code}, expected ${real.code}`];
  }
  if (real.code >= 300 || ours.code >= 300) {
    const onlyIn = (a: Outcome, b: Outcome) => a.causes.filter((cause) => !b.causes.includes(cause));
    return [
      ...onlyIn(real, ours).map((cause) => `${ours.code < 300 ? "accepted despite" : "missing"} ${cause}`),
      ...onlyIn(ours, real).map((cause) => `${real.code < 300 ? "refused for" : "extra"} ${cause}`),
    ];
  }
  const status = real.code === ours.code ? [] : [`status ${ours.code}, expected ${real.code}`];
  return [...status, ...fieldDifferences(real.object, ours.object, "")];
}

function fieldDifferences(real: Json | undefined, ours: Json | undefined, path: string): string[] {
  if (deepEqual(real, ours)) return [];
  if (isJsonObject(real) && isJsonObject(ours)) {
    const fields = Object.keys({ ...real, ...ours });
    return fields.flatMap((field) => fieldDifferences(real[field], ours[field], `${path}.${field}`));
  }
  if (isJsonArray(real) && isJsonArray(ours) && real.length === ours.length) {
    return real.flatMap((item, index) => fieldDifferences(item, ours[index], `${path}[${index}]`));
  }
  const text = (value: Json | undefined): string => JSON.stringify(value)?.slice(0, 200) ?? "absent";
  return [`${path.slice(1)} is ${text(ours)}, expected ${text(real)}`];
}

const ignoredFields = new Set(["managedFields", "resourceVersion"]);

/** UIDs, times, cluster IPs and token volume names. Samples use times before 2020, which are compared. */
const chosenValue =
  /^(?:[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|20[2-9]\d-\d\d-\d\dT.*Z|10\.96\.\d+\.\d+|kube-api-access-\w+)$/;

function comparable(body: JsonObject): Json {
  const text = JSON.stringify(body, (field, value: unknown) => {
    if (ignoredFields.has(field)) return undefined;
    const chosen = typeof value === "string" ? chosenValue.test(value) : /nodePort$/i.test(field);
    return chosen ? "(chosen by the server)" : value;
  });
  return JSON.parse(text) as Json;
}
