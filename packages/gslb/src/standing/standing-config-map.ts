import type { ConfigMap } from "@meridian/kube";
import * as v from "valibot";
import { parseDocument, recordOf, type Unreadable } from "../resources/stored-json.ts";

export const standingLabel = "meridian/standing";
const contentKey = "standing.json";
/** When the content was written, in wall-clock milliseconds. Each change of the content increases it, even if clocks differ. */
const savedAtAnnotation = "meridian/saved-at";

const document = {
  format: 1,
  bytesMax: 2 ** 20,
  schema: v.object({ entries: recordOf(v.unknown()), isFull: v.optional(v.boolean()) }),
};

/** What one ConfigMap holds. */
export interface StandingContent {
  /** JSON text by key. */
  readonly entries: ReadonlyMap<string, string>;
  /** Whether hosts that do not fit are omitted. */
  readonly isFull: boolean;
}

export function standingConfigMap(
  { namespace, name }: { readonly namespace: string; readonly name: string },
  { entries, isFull }: StandingContent,
): ConfigMap {
  const fields = [...entries].map(([key, text]) => `${JSON.stringify(key)}:${text}`).sort();
  const fullField = isFull ? ',"isFull":true' : "";
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: {
      namespace,
      name,
      labels: { "app.kubernetes.io/managed-by": "meridian", [standingLabel]: "true" },
    },
    data: { [contentKey]: `{"format":${document.format},"entries":{${fields.join()}}${fullField}}` },
  };
}

/** @param encode turns an entry into its JSON text */
export function parseStandingConfigMap(
  object: ConfigMap | undefined,
  encode: (value: unknown) => string,
): StandingContent | Unreadable {
  const content = parseDocument(object?.data?.[contentKey], document);
  if (typeof content === "string") return content;
  const entries = new Map(Object.entries(content.entries).map(([key, value]) => [key, encode(value)]));
  return { entries, isFull: content.isFull === true };
}

/** 0 if the ConfigMap has no valid time. */
export function savedAtOf(object: ConfigMap | undefined): number {
  const text = object?.metadata.annotations?.[savedAtAnnotation] ?? "";
  return /^\d{1,15}$/.test(text) ? Number(text) : 0;
}

export function withSavedAt(object: ConfigMap, savedAt: number): ConfigMap {
  const annotations = { ...object.metadata.annotations, [savedAtAnnotation]: String(savedAt) };
  return { ...object, metadata: { ...object.metadata, annotations } };
}
