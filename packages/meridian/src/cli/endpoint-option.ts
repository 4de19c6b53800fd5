import { endpointFromText } from "@meridian/dns/service/node";
import type { Endpoint } from "@meridian/runtime";
import type { OptionReader } from "./option-values.ts";

/** An `ADDR:PORT` or `[ADDR]:PORT` of the command line; what is wrong is reported to `reader`. */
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
