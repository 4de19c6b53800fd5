import { canonicalName, hostNameProblem } from "@meridian/gslb/decide";
import type { OptionReader } from "../cli/option-values.ts";

/** Reads a name to explain or query, in canonical form. */
export function readHost(text: string, reader: OptionReader): string {
  const host = canonicalName(text.trim());
  if (hostNameProblem(host) !== undefined)
    reader.problem(
      `HOST ${host}: must be a host name without a scheme, port or path, for example app.cloud.example.com`,
    );
  return host;
}
