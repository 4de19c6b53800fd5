import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { parseSync } from "rolldown/utils";

export const reportFile = "scripts/release/public-exports.txt";

interface Manifest {
  readonly name: string;
  readonly exports: Readonly<Record<string, { readonly default: string }>>;
}

/** One line for each export of a checkout's public entry points, such as `@meridian/dns type Verdict`. */
export function publicExports(checkout: string): readonly string[] {
  const lines = readdirSync(path.join(checkout, "packages")).flatMap((workspace) => {
    const folder = path.join(checkout, "packages", workspace);
    const { name, exports } = JSON.parse(readFileSync(path.join(folder, "package.json"), "utf8")) as Manifest;
    return Object.entries(exports).flatMap(([subpath, target]) => {
      if (subpath.startsWith("./internal")) return [];
      const source = path.join(
        folder,
        target.default
          .replace(/dist\/(?=src|diagnosis)/, "")
          .replace("dist", "src")
          .replace(/js$/, "ts"),
      );
      return exportsOf(source).map((text) => `${path.posix.join(name, subpath)} ${text}`);
    });
  });
  return [...new Set(lines)].toSorted();
}

function exportsOf(file: string, isTypeOnly = false): readonly string[] {
  const { staticExports } = parseSync(file, readFileSync(file, "utf8")).module;
  return staticExports
    .flatMap(({ entries }) => entries)
    .flatMap(({ exportName, moduleRequest, isType }) => {
      // Only `export *` has no name.
      if (exportName.name === null)
        return exportsOf(path.resolve(file, "..", moduleRequest!.value), isTypeOnly || isType);
      return `${isTypeOnly || isType ? "type" : "value"} ${exportName.name}`;
    });
}
