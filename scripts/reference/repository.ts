import { readFileSync, readdirSync } from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";

export const root: string = fileURLToPath(new URL("../../../", import.meta.url));

export function read(file: string): string {
  return readFileSync(path.join(root, file), "utf8");
}

/** The text of a package's sources without its tests, in the order of their paths. */
export function sourcesOf(packageName: string): string {
  const folder = `packages/${packageName}/src`;
  return readdirSync(path.join(root, folder), { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(".ts") && !/\.test\.ts$|testdata/.test(file))
    .toSorted()
    .map((file) => read(`${folder}/${file}`))
    .join("\n");
}
