import { endpointFromText } from "@meridian/dns/service/node";
import type { Endpoint } from "@meridian/runtime";
import type { OptionReader } from "./option-values.ts";

/** Parses an `ADDR:PORT` or `[ADDR]:PORT` option. Errors are reported to `reader`. */
export function parseEndpoint(
  text: string,
  reader: OptionReader,
  { option = "--listen", wildcard = false }: { readonly option?: string; readonly wildcard?: boolean } = {},
): Endpoint | undefined {
  const endpoint = endpointFromText(text, { wildcard });
  if (endpoint !== undefined) return endpoint;
  reader.problem(
    `${option} ${text}: must be an address and a port, for example 127.0.0.1:5300 or [::1]:5300`,
  );
  return undefined;
}
