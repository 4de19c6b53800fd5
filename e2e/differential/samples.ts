import { readdir, readFile } from "node:fs/promises";
import { parseAllDocuments } from "yaml";
import type { Sample } from "./observed-server.ts";

const folder = new URL("../../../e2e/differential/samples/", import.meta.url);

/** Valid objects of the built-in kinds. Only the fields that a sample sets are mutated. */
export async function readSamples(): Promise<readonly Sample[]> {
  const files = (await readdir(folder)).sort();
  const texts = await Promise.all(files.map((file) => readFile(new URL(file, folder), "utf8")));
  return texts.flatMap((text) => parseAllDocuments(text).map((document) => document.toJS() as Sample));
}
