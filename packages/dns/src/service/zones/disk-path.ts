import { parse, sep } from "node:path";

/** Converts an absolute path for a `Disk` that is rooted at `/`: relative, with forward slashes. */
export function diskPath(path: string): string {
  return path.slice(parse(path).root.length).replaceAll(sep, "/");
}
