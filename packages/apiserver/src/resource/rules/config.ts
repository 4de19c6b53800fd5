/** ConfigMap and Secret. Errors never include values, which may be secret. */
import {
  invalidValue,
  isJsonObject,
  omitted,
  tooLong,
  utf8Length,
  validateConfigMapKey,
} from "@meridian/kube";
import { tryParseJson } from "@meridian/runtime/internal";
import type { ApiObject, ResourceRules } from "../definition.ts";
import { defaulter } from "./defaults.ts";
import { type Field, validator } from "./field.ts";

/** The maximum total size of an object's values. */
const contentBytesMax = 1024 * 1024;

export const configMapRules: Partial<ResourceRules> = {
  validate: validator((map) => {
    const [data, binaryData] = [map.at("data"), map.at("binaryData")];
    checkMaps(map, [data, binaryData]);
    for (const key of binaryData.keys) {
      if (data.item(key).isSet) data.item(key).invalid("duplicate of key present in binaryData", key);
    }
    const bytes = sizeOf(data, utf8Length) + sizeOf(binaryData, decodedLength);
    if (bytes > contentBytesMax) map.report(tooLong("[]", contentBytesMax));
  }),
};

const withType = defaulter({ type: "Opaque" });

export const secretRules: Partial<ResourceRules> = {
  defaults: (secret) => withType(moveStringData(secret)),
  validate: validator((secret) => {
    const data = secret.at("data");
    checkMaps(secret, [data]);
    if (sizeOf(data, decodedLength) > contentBytesMax) secret.report(tooLong("data", contentBytesMax));
    secret.at("type").immutable();
    checkSecretType(secret);
  }),
};

function moveStringData(secret: ApiObject): ApiObject {
  const { stringData, ...rest } = secret;
  if (!isJsonObject(stringData)) return secret;
  const encoded = Object.entries(stringData as Readonly<Record<string, string>>).map(([key, text]) => [
    key,
    Buffer.from(text, "utf8").toString("base64"),
  ]);
  return { ...rest, data: { ...(rest["data"] as object), ...Object.fromEntries(encoded) } };
}

function checkMaps(object: Field, maps: readonly Field[]): void {
  for (const map of maps) {
    for (const key of map.keys) {
      for (const detail of validateConfigMapKey(key)) map.item(key).invalid(detail, key);
    }
  }
  const immutable = object.at("immutable");
  if (immutable.old.isEmpty) return;
  for (const field of [immutable, ...maps]) {
    if (field.changed) field.forbidden("field is immutable when `immutable` is set");
  }
}

function sizeOf(map: Field, lengthOf: (text: string) => number): number {
  return map.keys.reduce((sum, key) => sum + lengthOf(map.item(key).text), 0);
}

const decodedLength = (text: string): number => Buffer.byteLength(text, "base64");

function checkSecretType(secret: Field): void {
  const entries = (...keys: readonly string[]): Field[] => keys.map((key) => secret.at("data").item(key));
  const requireAll = (fields: readonly Field[]): void => {
    for (const field of fields) if (!field.isSet) field.required();
  };
  switch (secret.at("type").text) {
    case "kubernetes.io/tls":
      return requireAll(entries("tls.crt", "tls.key"));
    case "kubernetes.io/basic-auth": {
      const credentials = entries("username", "password");
      return credentials.some(({ isSet }) => isSet) ? undefined : requireAll(credentials);
    }
    case "kubernetes.io/ssh-auth":
      return void secret.at("data").item("ssh-privatekey").require();
    case "kubernetes.io/service-account-token":
      return void secret.at("metadata.annotations").item("kubernetes.io/service-account.name").require();
    case "kubernetes.io/dockercfg":
      return checkJson(secret.at("data").item(".dockercfg"));
    case "kubernetes.io/dockerconfigjson":
      return checkJson(secret.at("data").item(".dockerconfigjson"));
  }
}

function checkJson(entry: Field): void {
  if (!entry.isSet) return entry.required();
  const value = tryParseJson(Buffer.from(entry.text, "base64").toString());
  if (value === null || isJsonObject(value)) return;
  entry.report(invalidValue(entry.path, omitted, "must be a JSON object"));
}
