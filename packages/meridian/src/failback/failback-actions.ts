import { absentIfNotFound } from "@meridian/controller";
import {
  failbackConfigMap,
  failbackLabel,
  fleetStateName,
  localFailbacks,
  type FailbackSpec,
  type Diagnosis,
} from "@meridian/gslb";
import type { FailbackPreview, FleetDelay } from "@meridian/gslb/diagnosis";
import { delayEnd } from "@meridian/gslb/internal";
import { configMapType, type ConfigMap } from "@meridian/kube";
import { firstStore, type DrainSession } from "../drain/drain-actions.ts";
import { placeOf, type DrainStore } from "../drain/drain-store.ts";
import { hostsText, sampleText } from "../drain/drain-text.ts";
import { checkReadable, outcomeLines, previewLines } from "../drain/dry-run.ts";
import { MeridianError } from "../meridian-error.ts";

type Hosts = FailbackSpec["hosts"];

/**
 * Stores a request that ends the running delays. It stores none if no delay can be running, because a request may reach a
 * cluster late and end a newer delay.
 */
export async function failback(spec: FailbackSpec, view: Diagnosis, session: DrainSession): Promise<void> {
  const { fleet, terminal, now } = session;
  firstStore(fleet);
  const preview = checkedFailback(view, spec.hosts);
  const { request, delays } = preview;
  if (request === undefined) terminal.print(preview.summary);
  else {
    const chosen = fleet.stores.filter(({ geoTag = "" }) => request.storeIn.includes(geoTag));
    // RBAC may hide the clusters' geo tags.
    const stores = chosen.length > 0 ? chosen : fleet.stores;
    const isIndirect = delays.some(({ cluster }) => !stores.some(({ geoTag }) => geoTag === cluster));
    if (isIndirect && fleet.unreachable.length > 0)
      terminal.print(
        `The API server of ${fleet.unreachable.join(", ")} is unreachable, so the request goes through ${stores[0]!.geoTag ?? "another cluster"}.`,
      );
    for (const store of stores) await create({ ...spec, hosts: request.hosts }, store, session);
    for (const delay of delays) terminal.print(delayText(delay, "was waiting", now));
    for (const line of outcomeLines(preview)) terminal.print(line);
  }
  for (const warning of preview.warnings) terminal.printError(`warning: ${warning}`);
  for (const store of fleet.stores) await deleteExpired(store, now);
}

/** Prints what `failback` would do. It only reads, so it needs no permission to store a request. */
export function printDryRun(
  hosts: Hosts,
  view: Diagnosis,
  { terminal, now }: Omit<DrainSession, "fleet">,
): void {
  checkReadable(view);
  const preview = checkedFailback(view, hosts);
  const [summary = "", ...rest] = previewLines(preview);
  const delays = preview.delays.map((delay) => delayText(delay, "is waiting", now));
  for (const line of [summary, ...delays, ...rest]) terminal.print(line);
  for (const warning of preview.warnings) terminal.printError(`warning: ${warning}`);
}

/** @throws MeridianError if none of the hosts exists, or if the request would be refused or ignored */
export function checkedFailback(view: Diagnosis, hosts: Hosts): FailbackPreview {
  const preview = view.previewFailback(hosts);
  const { request, unknownHosts, warnings } = preview;
  if (unknownHosts.length === hosts?.length)
    throw new MeridianError(
      "RequestFailed",
      `no Gslb has the host ${unknownHosts.join(", ")}; check the spelling, name a wildcard host as *.DOMAIN, or add the --context of a cluster that has it`,
    );
  if (request === undefined) return preview;
  const [local] = localFailbacks([failbackConfigMap(request, "")], 0);
  if (local?.state === "refused") throw withoutEffect(local.problem);
  // If no cluster could be read, it is unknown whether one would accept the request.
  if (request.storeIn.length === 0 && view.clusters().length > 0) throw withoutEffect(warnings.join("; "));
  return preview;
}

function withoutEffect(problem: string): MeridianError {
  return new MeridianError("RequestFailed", `the request would have no effect: ${problem}`);
}

async function create(spec: FailbackSpec, store: DrainStore, { terminal }: DrainSession): Promise<void> {
  const { client, namespace, state } = store;
  const created = await client.create(configMapType, failbackConfigMap(spec, namespace));
  terminal.print(`Requested a failback of ${hostsText(spec.hosts)}.`);
  terminal.print(`Stored as ${placeOf(store, created)}.`);
  if (state === undefined)
    terminal.printError(
      `warning: the namespace ${namespace} has no valid ConfigMap ${fleetStateName}; the request has no effect unless an operator that supports failback requests runs there`,
    );
}

async function deleteExpired({ client, namespace }: DrainStore, now: number): Promise<void> {
  const { items } = await client.list<ConfigMap>(configMapType, { namespace, labelSelector: failbackLabel });
  for (const { state, object } of localFailbacks(items, now))
    if (state === "expired")
      await absentIfNotFound(client.delete(configMapType, { namespace, name: object.metadata.name ?? "" }));
}

function delayText(delay: FleetDelay, verb: string, now: number): string {
  return `${delay.cluster} ${verb} ${delayEnd(delay, now)}: ${sampleText(delay.hosts, delay.hostCount)}`;
}
