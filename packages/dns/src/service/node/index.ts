/**
 * The parts of the DNS service that any Node.js process serving DNS needs. They have their own entry point so that the
 * operator can use them without loading the service.
 *
 * @module @meridian/dns/service/node
 */

export { endpointFromText, everyAddress, expandWildcards } from "./listen-endpoint.ts";
export { datapaths, openDatapath } from "./open-datapath.ts";
export type { Datapath, DatapathOptions } from "./open-datapath.ts";
export { tsigKeyText, tsigSecretBytes } from "./tsig-key-text.ts";
export type { TsigKeyAlgorithm } from "./tsig-key-text.ts";
export { watchedFile } from "./watched-file.ts";
export { processMemory, type ProcessMemory } from "./process-memory.ts";
