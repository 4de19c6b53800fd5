import {
  Authority,
  createRequestPipeline,
  parseTsigKeyFile,
  parseZoneFile,
  serveDns,
  TsigKeyring,
  ZoneTransferClient,
} from "@meridian/dns";
import { viewTransferServer } from "@meridian/gslb";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { serveCommands, type ClusterConfig } from "./cluster-protocol.ts";
import { appName, benchZone, fleetKeyText, endpointsOf, targetOf } from "./fleet-addresses.ts";

// A stub cluster for fleets that are too large for the machine. To its peers it looks real: it serves a view of all
// hosts, and transfers the primary's changes on NOTIFY. It has no API server and makes no decisions.

const runtime = nodeRuntime({ dataFolder: "/nonexistent", log: silentLogger });
const viewName = `_localtargets.${benchZone}`;

async function prepare({ tag, tags: [primary = ""], network, gslbs }: ClusterConfig): Promise<void> {
  const { clock, random, log } = runtime;
  const lines = [
    `$ORIGIN ${viewName}.`,
    "$TTL 5",
    "@ SOA ns.invalid. h.invalid. 1 30 5 86400 30",
    "@ NS ns.invalid.",
  ];
  for (let index = 0; index < gslbs; index += 1)
    lines.push(
      `${appName(index)} A ${targetOf(tag)}`,
      `${appName(index)} TXT "v=1" "strategy=failover" "primary=${primary}"`,
    );
  const authority = new Authority({ random, clock });
  authority.setZone(parseZoneFile(`${lines.join("\n")}\n`).zone!);
  const keys = parseTsigKeyFile(fleetKeyText);
  const keyring = new TsigKeyring();
  keyring.replace(keys);
  const transfer = viewTransferServer({ clock, authority }).answer;
  authority.requests = createRequestPipeline({ clock, log, keyring, authority, transfer });

  const transfers = new ZoneTransferClient(runtime, {});
  const primaries = [{ ...endpointsOf(network, primary).dns, key: keys[0]! }];
  let have: { readonly haveSerial?: number } = {};
  let fetching = Promise.resolve();
  authority.onNotify = () => {
    fetching = fetching.then(async () => {
      const fetched = await transfers.fetchZone({ zone: viewName, primaries, ...have });
      if (fetched.kind === "whole" || fetched.kind === "changes") have = { haveSerial: fetched.soa.serial };
    });
  };
  await serveDns(runtime, { authority, listen: [endpointsOf(network, tag).dns] });
}

serveCommands({ prepare });
