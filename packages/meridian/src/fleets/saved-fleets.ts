import { mkdir, rename, writeFile } from "node:fs/promises";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { isJsonObject, type Json } from "@meridian/kube";
import { messageOf, systemCodeOf } from "@meridian/runtime";
import { readInputFile } from "@meridian/runtime/node";
import { readYamlDocuments, yamlToJson } from "@meridian/runtime/yaml";
import { suggestion } from "../cli/closest-word.ts";
import { MeridianError } from "../meridian-error.ts";

/** The options that a fleet's name stands for. */
export interface SavedFleet {
  readonly contexts: readonly string[];
  readonly kubeconfig?: string;
  /** The operator's namespace. */
  readonly namespace?: string;
}

export type SavedFleets = ReadonlyMap<string, SavedFleet>;

export function fleetsFile(environment: Readonly<Record<string, string | undefined>>): string {
  return join(
    environment["XDG_CONFIG_HOME"] || join(environment["HOME"] || homedir(), ".config"),
    "meridian",
    "fleets.json",
  );
}

/** Empty if the file does not exist. @throws MeridianError `BadFile` */
export async function readFleets(file: string): Promise<SavedFleets> {
  const invalid = (problem: string): MeridianError =>
    new MeridianError("BadFile", `${file}: ${problem}; correct or delete the file`);
  let value: unknown;
  try {
    const [document] = readYamlDocuments(await readInputFile(file));
    value = document === undefined ? {} : yamlToJson(document);
  } catch (error) {
    if (systemCodeOf(error) === "ENOENT") return new Map();
    throw invalid(messageOf(error));
  }
  if (!isJsonObject(value)) throw invalid("it must be an object with one field per fleet");
  return new Map(
    Object.entries(value).map(([name, fleet]) => {
      if (!isSavedFleet(fleet)) throw invalid(`the fleet ${name} must have a list of contexts`);
      return [name, fleet];
    }),
  );
}

function isSavedFleet(value: Json | undefined): value is Json & SavedFleet {
  if (!isJsonObject(value)) return false;
  const { contexts, kubeconfig = "", namespace = "" } = value;
  return (
    Array.isArray(contexts) &&
    contexts.length > 0 &&
    [...contexts, kubeconfig, namespace].every((each) => typeof each === "string")
  );
}

/** Replaces the file in one step. */
export async function writeFleets(file: string, fleets: SavedFleets): Promise<void> {
  try {
    await mkdir(dirname(file), { recursive: true });
    await writeFile(
      `${file}.${process.pid}`,
      `${JSON.stringify(Object.fromEntries(fleets), undefined, 2)}\n`,
      { flush: true },
    );
    await rename(`${file}.${process.pid}`, file);
  } catch (cause) {
    throw new MeridianError(
      "FolderUnusable",
      `cannot write ${file} (${systemCodeOf(cause)}); set XDG_CONFIG_HOME to a writable folder`,
      { cause },
    );
  }
}

/** @param source what an error calls the name's origin @throws MeridianError `Usage` */
export function savedFleet(fleets: SavedFleets, name: string, source: string): SavedFleet {
  const fleet = fleets.get(name);
  if (fleet !== undefined) return fleet;
  const names = [...fleets.keys()];
  const saved = names.length === 0 ? "no fleet is saved" : `must be one of ${names.join(", ")}`;
  throw new MeridianError(
    "Usage",
    `${source} ${JSON.stringify(name)}: ${saved}; save one with "meridian fleet save NAME --context A --context B"${suggestion(name, names)}`,
  );
}
