import { readFleet } from "@meridian/gslb";
import { counted, type DrainChange, type DrainPreview } from "@meridian/gslb/diagnosis";
import { messageOf, type Runtime } from "@meridian/runtime";
import type { Terminal } from "../cli/terminal.ts";
import { clusterSources } from "../clusters/cluster-sources.ts";
import type { OpenedClusters } from "../clusters/open-clusters.ts";
import { MeridianError } from "../meridian-error.ts";
import { checkReadable } from "./dry-run.ts";

/** Short, because a drain is urgent when a cluster is down. */
const readTimeoutMs = 3_000;

/** The preview of a drain, or why there is none. Never rejects, because draining needs no permission to read Gslbs. */
export async function previewOrReason(
  runtime: Runtime,
  opened: OpenedClusters,
  change: DrainChange,
): Promise<DrainPreview | string> {
  try {
    const view = await readFleet(runtime, clusterSources(opened), { timeoutMs: readTimeoutMs });
    checkReadable(view);
    return view.preview(change);
  } catch (error) {
    return messageOf(error);
  }
}

export interface DrainGuard {
  readonly cluster: string;
  readonly isStrict: boolean;
  readonly printError: Terminal["printError"];
  /** Absent in a script, and with `--yes`. */
  readonly confirm: Terminal["confirm"];
}

/** Prints the preview's warnings, and stops a drain that the user does not want after all. @throws MeridianError `RequestFailed` */
export async function guardDrain(
  preview: DrainPreview | string,
  { cluster, isStrict, printError, confirm }: DrainGuard,
): Promise<void> {
  const warnings =
    typeof preview === "string"
      ? [`the effect of the drain could not be checked: ${preview}`]
      : preview.warnings;
  // The drain itself reports unknown hosts, with the remedy.
  for (const warning of warnings)
    if (!warning.startsWith("no Gslb has the host ")) printError(`warning: ${warning}`);
  const refuse = (why: string): never => {
    throw new MeridianError("RequestFailed", `${cluster} was not drained: ${why}`);
  };
  if (isStrict && (typeof preview === "string" || !isKnown(preview)))
    refuse(
      "its effect is unknown, and --strict is set; add a --context whose Gslbs you may read, or omit --strict",
    );
  if (typeof preview === "string" || preview.stranded === undefined) return;
  const effect = `${counted(preview.stranded.length, "host")} would have only drained or unhealthy clusters`;
  if (isStrict) refuse(`${effect}, and --strict is set; undrain or repair another cluster first`);
  if ((await confirm?.(`${effect}. Drain ${cluster} anyway?`)) === false) refuse("you did not confirm it");
}

function isKnown({ moves, stays, warnings }: DrainPreview): boolean {
  if (moves.length + stays.length === 0) return warnings.length === 0;
  return moves.length > 0 || stays.some(({ reason }) => reason !== "Unknown");
}
