/** A parsed request path: an object or collection, or a non-resource URL such as discovery. */
export type ApiPath =
  | {
      readonly kind: "resource";
      readonly group: string;
      readonly version: string;
      readonly plural: string;
      readonly namespace?: string;
      readonly name?: string;
      readonly subresource?: string;
      /** The deprecated form `/api/v1/watch/...`. */
      readonly watchPrefix: boolean;
    }
  | { readonly kind: "other"; readonly segments: readonly string[] };

/**
 * Parses a path without its query string.
 *
 * `/apis/apps/v1/namespaces/x/deployments/y/scale` is the `scale` subresource of Deployment `y` in namespace `x`.
 * `/api/v1/namespaces/x/status` is the `status` subresource of Namespace `x`.
 *
 * Returns `undefined` if the path is invalid, for example if it has a bad escape or attempts path traversal.
 */
export function parseApiPath(path: string): ApiPath | undefined {
  const segments: string[] = [];
  for (const raw of path.split("/").slice(1)) {
    const segment = decodeSegment(raw);
    if (segment === undefined) return undefined;
    segments.push(segment);
  }
  if (segments.at(-1) === "") segments.pop();
  if (segments.includes("")) return undefined;

  const root = segments[0];
  if (root === "api" && segments.length > 2)
    return parseResource({ group: "", version: segments[1] ?? "" }, segments.slice(2));
  if (root === "apis" && segments.length > 3) {
    return parseResource({ group: segments[1] ?? "", version: segments[2] ?? "" }, segments.slice(3));
  }
  return { kind: "other", segments };
}

/** Segments become parts of storage keys, so reject any that could change a key's structure. */
function decodeSegment(raw: string): string | undefined {
  let segment;
  try {
    segment = raw.includes("%") ? decodeURIComponent(raw) : raw;
  } catch {
    return undefined;
  }
  if (segment === "." || segment === ".." || /[/%\p{Cc}]/u.test(segment)) return undefined;
  return segment;
}

function parseResource(
  groupVersion: { readonly group: string; readonly version: string },
  segments: readonly string[],
): ApiPath | undefined {
  const watchPrefix = segments[0] === "watch" && segments.length > 1;
  const rest = watchPrefix ? segments.slice(1) : segments;
  const [first = "", second, third, ...more] = rest;

  const inNamespace =
    first === "namespaces" &&
    second !== undefined &&
    third !== undefined &&
    !(groupVersion.group === "" && more.length === 0 && (third === "status" || third === "finalize"));
  const [plural = "", name, subresource, ...tooMuch] = inNamespace ? rest.slice(2) : rest;
  if (tooMuch.length > 0) return undefined;
  return {
    kind: "resource",
    ...groupVersion,
    watchPrefix,
    ...(inNamespace && { namespace: second }),
    plural,
    ...(name !== undefined && { name }),
    ...(subresource !== undefined && { subresource }),
  };
}
