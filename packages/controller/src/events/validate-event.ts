/**
 * Validates the arguments of `record`. Returns the first problem, or `undefined`. The API server does the remaining
 * validation when the Event is written.
 */
export function validateEvent(about: unknown, note: unknown): string | undefined {
  if (!isRecord(about)) return `expected an object with apiVersion, kind and metadata, got ${textOf(about)}`;
  if (!isRecord(about["metadata"])) return "the object has no metadata";
  const { apiVersion, kind } = about;
  const object: Readonly<Record<string, unknown>> = { ...about["metadata"], apiVersion, kind };
  const ofObject = fieldProblem(object, {
    required: ["apiVersion", "kind", "name"],
    texts: [],
    optional: ["namespace", "uid", "resourceVersion"],
  });
  if (ofObject !== undefined) return `the object's ${ofObject}`;
  const { namespace, name } = object;
  const named = [kind, namespace, name].filter((part) => typeof part === "string").join(" ");
  if (!isRecord(note)) return `event for ${named}: expected type, reason and message, got ${textOf(note)}`;
  const { type } = note;
  const ofNote =
    type === "Normal" || type === "Warning"
      ? fieldProblem(note, { required: ["reason"], texts: ["message"], optional: ["action"] })
      : `type must be Normal or Warning, got ${textOf(type)}`;
  return ofNote === undefined ? undefined : `event for ${named}: ${ofNote}`;
}

function fieldProblem(
  value: Readonly<Record<string, unknown>>,
  { required, texts, optional }: Readonly<Record<"required" | "texts" | "optional", readonly string[]>>,
): string | undefined {
  const missing = required.find((name) => typeof value[name] !== "string" || value[name] === "");
  if (missing !== undefined) return `${missing} must be a non-empty string, got ${textOf(value[missing])}`;
  const present = optional.filter((name) => value[name] !== undefined);
  const wrong = [...texts, ...present].find((name) => typeof value[name] !== "string");
  return wrong === undefined ? undefined : `${wrong} must be a string, got ${textOf(value[wrong])}`;
}

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null;
}

/** Describes a value briefly, without the contents of objects or arrays. */
function textOf(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value.slice(0, 40));
  if (Array.isArray(value)) return "an array";
  return value === null || typeof value !== "object" ? String(value) : "an object";
}
