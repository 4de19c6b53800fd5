import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { foldNameText, generateKey, keyToFiles } from "@meridian/dns";
import { tsigKeyText, tsigSecretBytes, type TsigKeyAlgorithm } from "@meridian/dns/service/node";
import { systemCodeOf } from "@meridian/runtime";
import { commandSummaries } from "../cli/command-summaries.ts";
import { lastText, type Command } from "../cli/command.ts";
import { OptionReader } from "../cli/option-values.ts";
import { printDocument, type Terminal } from "../cli/terminal.ts";
import { MeridianError } from "../meridian-error.ts";
import { dnsRuntime } from "./dns-command.ts";

const algorithms = Object.keys(tsigSecretBytes) as TsigKeyAlgorithm[];

export const dnsKeygenCommand: Command = {
  ...commandSummaries["dns keygen"],
  usage: ["--zone NAME [--folder DIR] [--zsk]", "--tsig NAME [--algorithm NAME]"],
  details: [
    "With --zone, writes an ECDSA P-256 key pair as .key and .private files in BIND's format, and prints their " +
      "path without the extension. With --tsig, prints a key in tsig-keygen format; save it in a file that only you " +
      "can read.",
  ],
  examples: [
    {
      description: "Generate a DNSSEC key for example.org in ./keys",
      command: "meridian dns keygen --zone example.org --folder keys",
    },
    {
      description: "Generate a TSIG key for zone transfers or dynamic updates",
      command: "(umask 077; meridian dns keygen --tsig ci.example.org > ci.key)",
    },
  ],
  docs: ["docs/dns-server.md"],
  options: [
    { name: "zone", value: "NAME", group: "DNSSEC options", help: "Generate a DNSSEC key for this zone" },
    {
      name: "folder",
      value: "DIR",
      group: "DNSSEC options",
      help: "Folder to write the key files to",
      default: "the current folder",
    },
    {
      name: "zsk",
      group: "DNSSEC options",
      help: "Generate a zone-signing key (ZSK) instead of a combined signing key",
    },
    { name: "tsig", value: "NAME", group: "TSIG options", help: "Generate a TSIG key with this name" },
    {
      name: "algorithm",
      value: "NAME",
      group: "TSIG options",
      help: `One of ${algorithms.join(", ")}`,
      default: "hmac-sha256",
    },
  ],
  async run(invocation, terminal) {
    const reader = new OptionReader();
    const zone = lastText(invocation, "zone");
    const tsig = lastText(invocation, "tsig");
    if ((zone === undefined) === (tsig === undefined))
      reader.problem("specify exactly one of --zone NAME and --tsig NAME");
    const algorithm =
      reader.oneOf(lastText(invocation, "algorithm"), "algorithm", algorithms) ?? "hmac-sha256";
    reader.finish();
    if (tsig !== undefined)
      printDocument(terminal, tsigKeyText(dnsRuntime(terminal).random, { name: tsig, algorithm }));
    else
      printDocument(
        terminal,
        await writeZoneKey(terminal, {
          zone: zone!,
          folder: lastText(invocation, "folder") ?? ".",
          secureEntryPoint: !invocation.switches.has("zsk"),
        }),
      );
    return 0;
  },
};

async function writeZoneKey(
  terminal: Terminal,
  key: { readonly zone: string; readonly folder: string; readonly secureEntryPoint: boolean },
): Promise<string> {
  const { random, clock } = dnsRuntime(terminal);
  const now = Math.floor(clock.now() / 1000);
  const { secureEntryPoint, folder } = key;
  const made = generateKey(random, { secureEntryPoint, times: { publish: now, activate: now } });
  const { baseName, publicText, privateText } = keyToFiles(foldNameText(key.zone), made);
  try {
    await mkdir(folder, { recursive: true });
    const options = { mode: 0o600, flag: "wx" };
    await writeFile(join(folder, `${baseName}.private`), privateText, options);
    await writeFile(join(folder, `${baseName}.key`), publicText, options);
  } catch (error) {
    throw new MeridianError(
      "FolderUnusable",
      `cannot write the key to ${folder} (${systemCodeOf(error)}); use another folder with --folder`,
      { cause: error },
    );
  }
  return join(folder, baseName);
}
