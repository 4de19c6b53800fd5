import { badRequest, requestEntityTooLarge, unsupportedMediaType } from "@meridian/kube";
import type { HttpRequest } from "@meridian/runtime";
import { readYaml, type YamlEntry, YamlError, type YamlNode, yamlToJson } from "@meridian/runtime/yaml";
import { type DecodedJson, decodeJson, duplicatesMax, encodeJson, JsonTextError } from "../json/json-text.ts";
import { parseMediaType } from "./media-type.ts";
import { decodeProtobufBody } from "./protobuf-body.ts";

export const bodyBytesMax: number = 3 * 1024 * 1024;
/** Parsing blocks every other request, and this many tokens take about a second. */
const yamlTokensMax = 150_000;

/**
 * The body size limit to configure on the HTTP server. It exceeds the API's own limit, so that an oversized body is
 * rejected with a `Status` rather than a plain HTTP error.
 */
export const requestBodyBytesMax: number = 2 * bodyBytesMax;

const bodyTypes = ["application/json", "application/yaml"];

/**
 * Decodes a request body according to its content type: JSON, YAML or, for built-in kinds, protobuf.
 *
 * @param tokensMax the limit for a YAML body
 * @throws StatusError 400, 413, 415.
 */
export function decodeBody(request: HttpRequest, tokensMax: number = yamlTokensMax): DecodedJson {
  const contentType = request.headers["content-type"];
  const type =
    contentType === undefined || contentType === "" ? "application/json" : parseMediaType(contentType).type;
  if (type === "application/json") return decodeJsonText(bodyText(request));
  if (type === "application/yaml") return decodeYamlText(bodyText(request), tokensMax);
  if (type === "application/vnd.kubernetes.protobuf") return decodeProtobuf(request);
  throw unsupportedMediaType(bodyTypes);
}

/** Typed Go clients send built-in kinds as protobuf and do not fall back to JSON. */
function decodeProtobuf(request: HttpRequest): DecodedJson {
  checkSize(request);
  const value = decodeProtobufBody(request.body);
  if (value === undefined) throw unsupportedMediaType(bodyTypes);
  return { value, duplicates: [] };
}

function checkSize(request: HttpRequest): void {
  if (request.body.length > bodyBytesMax) throw requestEntityTooLarge(`limit is ${bodyBytesMax}`);
}

/** The body as text. @throws StatusError 400, 413. */
export function bodyText(request: HttpRequest): string {
  checkSize(request);
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(request.body);
  } catch {
    throw badRequest("the body of the request is not valid UTF-8");
  }
}

/** @throws StatusError 400. */
export function decodeJsonText(text: string): DecodedJson {
  try {
    return decodeJson(text);
  } catch (error) {
    if (!(error instanceof JsonTextError)) throw error;
    throw badRequest(`the object provided is unrecognized (must be of type Object): ${error.message}`);
  }
}

/** Decodes YAML to the same value as the equivalent JSON. @throws StatusError 400. */
export function decodeYamlText(text: string, tokensMax: number = yamlTokensMax): DecodedJson {
  const first = /\S/.exec(text)?.[0];
  if (first === "{" || first === "[") {
    try {
      return decodeJson(text);
    } catch (error) {
      if (!(error instanceof JsonTextError)) throw error;
    }
  }
  try {
    const root = readYaml(text, { keepDuplicateKeys: true, tokensMax });
    // Round-trip through JSON to apply the same limits as for a JSON body.
    return { ...decodeJsonText(encodeJson(yamlToJson(root))), duplicateKeys: duplicateKeys(root) };
  } catch (error) {
    if (error instanceof YamlError) throw badRequest(`error decoding YAML: ${error.message}`);
    throw error;
  }
}

function duplicateKeys(node: YamlNode, found: YamlEntry[] = []): readonly YamlEntry[] {
  if (node.kind === "list") for (const item of node.items) duplicateKeys(item, found);
  if (node.kind !== "map") return found;
  const seen = new Set<string>();
  for (const entry of node.entries) {
    if (found.length === duplicatesMax) break;
    if (seen.has(entry.key)) found.push(entry);
    seen.add(entry.key);
    duplicateKeys(entry.value, found);
  }
  return found;
}
