export { peerKeyName } from "../keys/peer-key.ts";
export { parseWitnessConfig } from "./witness-config.ts";
export type { WitnessConfig } from "./witness-config.ts";
export { startWitness } from "./witness.ts";
export type { Witness, WitnessOptions } from "./witness.ts";
