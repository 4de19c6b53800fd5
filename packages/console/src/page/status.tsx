import type { Cluster, FleetDrain, HostRole, HostState, Link } from "@meridian/gslb/diagnosis";
import type { ReactNode } from "react";
import { number } from "./format.ts";

/** Each tone has a colour and a symbol of its own. */
export type Tone = "ok" | "warning" | "error" | "paused" | "idle" | "unknown";
export type Label = readonly [tone: Tone, text: string];

export function Status({ of: [tone, text] }: { readonly of: Label }): ReactNode {
  return (
    <span className="status" data-tone={tone}>
      {text}
    </span>
  );
}

/** A symbol alone, with text for screen readers and as a tooltip. */
export function Sign({ of: [tone, text] }: { readonly of: Label }): ReactNode {
  return <span className="status" data-tone={tone} role="img" aria-label={text} title={text} />;
}

export const hostLabels: Readonly<Record<HostState, Label>> = {
  down: ["error", "Down"],
  split: ["warning", "Answers differ"],
  degraded: ["warning", "Degraded"],
  diverted: ["paused", "Diverted"],
  ok: ["ok", "OK"],
};

export const roleLabels: Readonly<Record<HostRole, Label>> = {
  serving: ["ok", "Serving"],
  standby: ["idle", "Standby"],
  drained: ["paused", "Drained"],
  excluded: ["idle", "Excluded"],
  deferred: ["paused", "Deferred"],
  unhealthy: ["error", "Unhealthy"],
  unreachable: ["error", "Unreachable"],
  absent: ["idle", "No Gslb"],
  unknown: ["unknown", "Unknown"],
};

/** Serving a host that is split is no sign of health. */
export function roleLabel(role: HostRole, state: HostState | undefined): Label {
  return role === "serving" && state === "split" ? ["warning", "Serving"] : roleLabels[role];
}

const moveLabels = { draining: ["paused", "Draining"], undraining: ["paused", "Undraining"] } as const;

/** A cluster's role in a host, and the drains that apply to both. A drained cluster can be unhealthy, or still serving. */
export function roleAndDrainLabels(
  role: HostRole,
  state: HostState | undefined,
  drains: readonly Pick<FleetDrain, "move">[],
): readonly [Label, Label?] {
  if (drains.length === 0) return [roleLabel(role, state)];
  // The drain that leaves the least traffic is the one in effect.
  const { move } = drains.reduce((a, b) => ((b.move?.percent ?? 0) < (a.move?.percent ?? 0) ? b : a));
  const drain = move === undefined ? roleLabels.drained : moveLabels[move.direction];
  return role === "drained" ? [drain] : [roleLabel(role, state), drain];
}

export const dataLabels: Readonly<Record<Cluster["state"], Label>> = {
  reachable: ["ok", "Current"],
  stale: ["warning", "Stale"],
  failed: ["error", "No API access"],
  connecting: ["unknown", "Connecting"],
  unread: ["unknown", "No context"],
};

export const linkLabels: Readonly<Record<Link["state"], Label>> = {
  up: ["ok", "Reaches"],
  relayed: ["warning", "Relayed"],
  flapping: ["paused", "Flapping"],
  down: ["error", "Cannot reach"],
  unknown: ["unknown", "Unknown"],
};

/** The most important fact about a cluster. */
export function clusterLabel(
  { drained, duplicateOf, flapping, hosts, moving, name, share, state }: Cluster,
  links: readonly Link[],
): Label {
  if (duplicateOf !== undefined) return ["error", "Duplicate geo tag"];
  const inbound = links.filter((link) => link.to === name && link.state !== "unknown");
  const unhealthy = hosts.declared - hosts.healthy;
  if (inbound.length > 0 && inbound.every((link) => link.state === "down")) return roleLabels.unreachable;
  if (drained === "all" && moving) return moveLabels[moving];
  if (drained === "all") return share > 0 ? ["warning", "Drained, still serving"] : roleLabels.drained;
  if (flapping) return linkLabels.flapping;
  if (state !== "reachable") return dataLabels[state];
  if (unhealthy > 0) return [hosts.healthy === 0 ? "error" : "warning", `${number(unhealthy)} unhealthy`];
  if (drained === "some") return ["paused", "Partly drained"];
  return hosts.declared === 0 ? ["idle", "No hosts"] : ["ok", "Healthy"];
}
