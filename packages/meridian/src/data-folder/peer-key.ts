import { join } from "node:path";
import { DnsError, parseTsigKeyFile } from "@meridian/dns";
import { tsigKeyText } from "@meridian/dns/service/node";
import { peerKeyName } from "@meridian/gslb";
import type { Random } from "@meridian/runtime";
import { MeridianError } from "../meridian-error.ts";
import { peerKeyFileName } from "./cluster-folder.ts";
import { readTextIfPresent, replacePrivateFile } from "./private-file.ts";

/**
 * Reads or generates the TSIG key with which the clusters authenticate to each other. Returns it in key file format.
 *
 * @throws MeridianError `BadFile`
 */
export async function preparePeerKey(random: Random, folder: string): Promise<string> {
  const path = join(folder, peerKeyFileName);
  const stored = await readTextIfPresent(path);
  if (stored !== undefined && stored.trim() !== "") {
    if (isPeerKey(stored)) return stored;
    throw new MeridianError(
      "BadFile",
      `${path} does not contain the TSIG key ${peerKeyName}; restore the file, or remove it to generate a new key`,
    );
  }
  const created = `${tsigKeyText(random, { name: peerKeyName, algorithm: "hmac-sha256" })}\n`;
  await replacePrivateFile(path, created);
  return created;
}

function isPeerKey(text: string): boolean {
  try {
    return parseTsigKeyFile(text).some(({ name }) => name === peerKeyName);
  } catch (error) {
    if (error instanceof DnsError) return false;
    throw error;
  }
}
