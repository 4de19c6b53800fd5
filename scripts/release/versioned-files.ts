import { readdirSync } from "node:fs";
import { read, root } from "../reference/repository.ts";

/** The only source of the version. */
export const version: string = (JSON.parse(read("package.json")) as { version: string }).version;

const filesIn = (folder: string, suffix = ""): string[] =>
  readdirSync(root + folder).map((name) => `${folder}/${name}${suffix}`);

/** Each pattern matches exactly the version. */
const copies: readonly { readonly files: readonly string[]; readonly pattern: RegExp }[] = [
  { files: filesIn("packages", "/package.json"), pattern: /(?<="(?:version|@meridian\/\w+)": ")[^"]+/g },
  { files: ["deploy/chart/Chart.yaml"], pattern: /(?<=^(?:version|appVersion): ).+/gm },
  {
    files: ["README.md", ...filesIn("docs").filter((file) => file.endsWith(".md"))],
    pattern: /(?<=\/meridian:)\d[\w.-]*|(?<=meridian-)\d[\w.-]*(?=\.tgz)/g,
  },
];

/** The files that have another version than `wanted`, each with its corrected text. */
export function outdatedFiles(wanted: string): ReadonlyMap<string, string> {
  const corrected = copies.flatMap(({ files, pattern }) =>
    files.map((file) => [file, read(file).replaceAll(pattern, wanted)] as const),
  );
  return new Map(corrected.filter(([file, text]) => text !== read(file)));
}
