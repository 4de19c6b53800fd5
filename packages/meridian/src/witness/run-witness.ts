import { parseTsigKeyFile, type TsigKey } from "@meridian/dns";
import { everyAddress, expandWildcards } from "@meridian/dns/service/node";
import {
  parseWitnessConfig,
  peerKeyName,
  startWitness,
  type WitnessConfig,
} from "@meridian/gslb/internal/witness";
import { formatEndpoint, messageOf, untilAborted, type Endpoint } from "@meridian/runtime";
import { nodeRuntime, readCredentialFile } from "@meridian/runtime/node";
import { lastText, type Invocation, type OptionDefinition } from "../cli/command.ts";
import { parseEndpoint } from "../cli/endpoint-option.ts";
import { OptionReader } from "../cli/option-values.ts";
import type { Terminal } from "../cli/terminal.ts";
import { MeridianError } from "../meridian-error.ts";
import { memoryLimitBytes } from "../operator/heap-tuning.ts";
import { pinoLogger } from "../pino-logger.ts";

interface Settings {
  readonly config: WitnessConfig;
  readonly keyFile: string;
  readonly listen: readonly Endpoint[];
}

/** Runs a witness until the command is stopped. */
export async function runWitness(
  invocation: Invocation,
  terminal: Terminal,
  options: readonly OptionDefinition[],
): Promise<number> {
  const { config, keyFile, listen } = parseSettings(invocation, terminal, options);
  const keys = await readKeys(keyFile);
  const log = pinoLogger({ format: terminal.interactive ? "pretty" : "json", level: "info" });
  const runtime = nodeRuntime({ dataFolder: "/", log });
  await using witness = await startWitness(runtime, {
    config,
    keys,
    listen: await expandWildcards(runtime.network, listen),
    memoryBytes: memoryLimitBytes(),
  });
  log.info("the witness is listening", {
    at: witness.listening.map(formatEndpoint),
    zones: config.zones,
    clusters: [...config.clusters.keys()],
    probedNetworks: config.healthChecks.networks,
  });
  const reload = async (): Promise<void> => {
    try {
      witness.setKeys(await readKeys(keyFile));
      log.info("key file reloaded");
    } catch (error) {
      log.error("reload failed; keeping the previous key", { problem: messageOf(error) });
    }
  };
  terminal.onReloadSignal(() => void reload());
  await untilAborted(terminal.stopping);
  return 0;
}

/** A flag overrides its environment variable. @throws MeridianError `Usage` */
function parseSettings(
  invocation: Invocation,
  { environment }: Terminal,
  options: readonly OptionDefinition[],
): Settings {
  const values = { ...environment };
  const origins = new Map<string, string>();
  for (const { name, variable } of options) {
    if (variable === undefined) continue;
    const flag = lastText(invocation, name);
    if (flag !== undefined) values[variable] = flag;
    if (flag !== undefined || environment[variable] === undefined) origins.set(variable, `--${name}`);
  }
  const reader = new OptionReader();
  const config = parseWitnessConfig(values, origins);
  if (!("zones" in config)) for (const { message } of config) reader.problem(message);
  const keyFile = values["MERIDIAN_WITNESS_KEY_FILE"]?.trim() ?? "";
  if (keyFile === "")
    reader.problem(`--key-file is not set; it must name the file with the key ${peerKeyName}`);
  const listen = (invocation.text.get("listen") ?? []).flatMap(
    (text) => parseEndpoint(text, reader, { wildcard: true }) ?? [],
  );
  reader.finish();
  return {
    config: config as WitnessConfig,
    keyFile,
    listen: listen.length > 0 ? listen : [{ address: everyAddress, port: 5353 }],
  };
}

/** @throws MeridianError `BadFile` */
async function readKeys(file: string): Promise<readonly TsigKey[]> {
  const invalid = (problem: string): MeridianError =>
    new MeridianError(
      "BadFile",
      `--key-file ${file} must be the file that the clusters have as their peer key: ${problem}`,
    );
  let keys: readonly TsigKey[];
  try {
    keys = parseTsigKeyFile(await readCredentialFile(file));
  } catch (error) {
    throw invalid(messageOf(error));
  }
  if (!keys.some(({ name }) => name === peerKeyName)) throw invalid(`it has no key named ${peerKeyName}`);
  return keys;
}
