import { existsSync, readFileSync } from "node:fs";
import { SourceMap, type SourceMapPayload } from "node:module";
import path from "node:path";
import { fileURLToPath } from "node:url";

/**
 * Rewrites each `file:///compiled.js:LINE:COLUMN` in a text to its TypeScript location. With `--enable-source-maps` every
 * test process would load the map of every module, whether or not anything fails.
 */
export function withSourceLocations(text: string): string {
  return text.replaceAll(/file:\/\/\/[^\s()]+\.js:\d+:\d+/g, sourceLocation);
}

function sourceLocation(location: string): string {
  const [url = "", line, column] = location.split(/:(\d+):(\d+)$/);
  const mapFile = `${fileURLToPath(url)}.map`;
  if (!existsSync(mapFile)) return location;
  const map = new SourceMap(JSON.parse(readFileSync(mapFile, "utf8")) as SourceMapPayload);
  const entry = map.findEntry(Number(line) - 1, Number(column) - 1);
  if (!("originalSource" in entry)) return location;
  const source = path.resolve(path.dirname(mapFile), entry.originalSource);
  return `${source}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
}
