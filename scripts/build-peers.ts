import { peerNames, peerProgram } from "../test/support/peer-programs.ts";

/** Builds the third-party programs that tests and benchmarks use: `build-peers.js [NAME...]`. Default: all. */
const names = process.argv.length > 2 ? process.argv.slice(2) : peerNames;
for (const name of names) {
  const known = peerNames.find((peer) => peer === name);
  if (known === undefined) throw new Error(`unknown peer "${name}": must be one of ${peerNames.join(", ")}`);
  console.log(`${name}: ${await peerProgram(known)}`);
}
