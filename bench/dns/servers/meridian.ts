import { writeFile } from "node:fs/promises";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { output } from "../../../test/support/command.ts";
import { origin } from "../bench-zone.ts";
import type { ServerCommand, ServerDriver, ServerSettings } from "../server-driver.ts";
import { benchKey } from "../tsig-key.ts";

const meridianMain = fileURLToPath(new URL("../../../../packages/meridian/dist/main.js", import.meta.url));

/** `meridian dns` with the given datapath: `mmsg` (worker threads, batched system calls) or plain `dgram`. */
export function meridian(datapath: "mmsg" | "dgram"): ServerDriver {
  return {
    name: datapath === "mmsg" ? "Meridian" : "Meridian (dgram)",
    async skipReason() {
      if ((await knownOptions()).has("datapath") || datapath === "dgram") return undefined;
      return "this `meridian dns` has no --datapath";
    },
    version: async () => `node ${process.version}`,
    can: {
      // The dgram datapath does not bind one socket per thread to the same port.
      twoWorkers: datapath === "mmsg",
      updates: async () => (await knownOptions()).has("config"),
    },
    async prepare(settings) {
      const { port, zoneFile, workers } = settings;
      if (settings.updates) return withConfig(settings, datapath);
      const options = await knownOptions();
      return {
        command: [
          ...[process.execPath, meridianMain, "dns"],
          ...["--zone-file", zoneFile, "--origin", origin, "--listen", `127.0.0.1:${port}`],
          ...(options.has("datapath") ? ["--datapath", datapath] : []),
          ...(options.has("workers") ? ["--workers", String(workers)] : []),
          // Rate limiting is off for all servers, because a single client sends as fast as it can.
          ...(options.has("no-rate-limit") ? ["--no-rate-limit"] : []),
        ],
      };
    },
  };
}

/** TSIG keys and update rules need a configuration file. It is written as JSON, which is valid YAML. */
async function withConfig(
  { folder, port, zoneFile, workers }: ServerSettings,
  datapath: string,
): Promise<ServerCommand> {
  const config = path.join(folder, "dns.yaml");
  const zone = {
    origin,
    file: zoneFile,
    journal: path.join(folder, "journal"),
    updates: [{ key: benchKey.name, match: "subdomain" }],
  };
  await writeFile(
    config,
    JSON.stringify({
      listen: [`127.0.0.1:${port}`],
      workers,
      datapath,
      rateLimit: "off",
      keys: [benchKey],
      zones: [zone],
    }),
  );
  return { command: [process.execPath, meridianMain, "dns", "--config", config] };
}

let known: Promise<ReadonlySet<string>> | undefined;

/** The option names that `meridian dns --help` lists, cached. */
function knownOptions(): Promise<ReadonlySet<string>> {
  known ??= output(process.execPath, [meridianMain, "dns", "--help"]).then(
    (help) => new Set([...help.matchAll(/--([a-z][a-z-]*)/g)].map((match) => match[1]!)),
  );
  return known;
}
