import { untilAborted, formatEndpoint, type Endpoint } from "@meridian/runtime";
import { commandSummaries } from "../cli/command-summaries.ts";
import { lastText, type Command } from "../cli/command.ts";
import { parseEndpoint } from "../cli/endpoint-option.ts";
import { OptionReader } from "../cli/option-values.ts";
import { MeridianError } from "../meridian-error.ts";
import { pinoLogger } from "../pino-logger.ts";
import { labEndpoint } from "./lab-listen.ts";

const listenDefault = formatEndpoint(labEndpoint);

export const labCommand: Command = {
  ...commandSummaries.lab,
  details: [
    "The lab is a web page that shows how informer caches follow an API server. It uses its own in-memory API " +
      "server and needs no cluster. There is no authentication: anyone who can reach the address can use the page. " +
      "Runs until Ctrl-C or SIGTERM.",
  ],
  examples: [
    { description: "Serve the lab at http://127.0.0.1:8090/", command: "meridian lab" },
    { description: "Pick a free port", command: "meridian lab --listen 127.0.0.1:0" },
  ],
  docs: ["docs/libraries/informer-lab.md"],
  options: [
    {
      name: "listen",
      value: "ADDR:PORT",
      help: "Address to listen on; port 0 picks a free port",
      default: listenDefault,
    },
    {
      name: "host",
      value: "NAME",
      multiple: true,
      help: "Host name to accept in requests, in addition to the listen address and localhost",
    },
  ],
  async run(invocation, terminal) {
    const reader = new OptionReader();
    const listen = parseEndpoint(lastText(invocation, "listen") ?? listenDefault, reader);
    const hostNames = (invocation.text.get("host") ?? []).map((name) => name.toLowerCase());
    for (const name of hostNames) {
      if (!/^[a-z0-9]([a-z0-9.-]*[a-z0-9])?$/.test(name))
        reader.problem(`--host ${name}: must be a host name without a port, for example lab.example.com`);
    }
    reader.finish();
    if (listen === undefined) return 2; // unreachable: `finish` has thrown
    // Loaded lazily, so that the help does not load the servers.
    const [{ nodeRuntime }, { readPage }, { startLab }] = await Promise.all([
      import("@meridian/runtime/node"),
      import("./read-page.ts"),
      import("./start-lab.ts"),
    ]);
    const log = pinoLogger({ format: terminal.interactive ? "pretty" : "json", level: "warn" });
    await using lab = await startLab(nodeRuntime({ dataFolder: ".", log }), {
      listen,
      page: await readPage(),
      hostNames,
    }).catch((error: unknown) => {
      throw withPortAdvice(error, listen);
    });
    terminal.print(`The informer lab is at ${lab.url}`);
    await untilAborted(terminal.stopping);
    return 0;
  },
};

/**
 * Adds advice to an `AddressInUse` error, most likely caused by a running playground. Returns other errors unchanged.
 */
function withPortAdvice(error: unknown, listen: Endpoint): unknown {
  if ((error as { readonly code?: unknown }).code !== "AddressInUse") return error;
  const free = formatEndpoint({ ...listen, port: 0 });
  return new MeridianError(
    "PortTaken",
    `cannot serve the informer lab on ${formatEndpoint(listen)}: the port is in use, possibly by the playground's lab; ` +
      `use --listen ${free} to pick a free port, or choose another with --listen ADDR:PORT`,
    { cause: error },
  );
}
