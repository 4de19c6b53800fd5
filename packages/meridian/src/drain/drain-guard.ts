import { readFleet, type Diagnosis } from "@meridian/gslb";
import { counted, type DrainPreview } from "@meridian/gslb/diagnosis";
import { messageOf, type Runtime } from "@meridian/runtime";
import type { Terminal } from "../cli/terminal.ts";
import { clusterSources } from "../clusters/cluster-sources.ts";
import type { OpenedClusters } from "../clusters/open-clusters.ts";
import { MeridianError } from "../meridian-error.ts";
import { sampleText } from "./drain-text.ts";
import { checkReadable } from "./dry-run.ts";

/** Short, because a drain is urgent when a cluster is down. `--strict` waits longer, because it needs the preview. */
const readTimeoutMs = 3_000;

/** The fleet for a drain's preview, or why there is none. Never rejects, because draining needs no permission to read Gslbs. */
export async function viewOrReason(
  runtime: Runtime,
  opened: OpenedClusters,
  { isStrict }: Pick<DrainGuard, "isStrict">,
): Promise<Diagnosis | string> {
  try {
    const view = await readFleet(
      runtime,
      clusterSources(opened),
      isStrict ? {} : { timeoutMs: readTimeoutMs },
    );
    checkReadable(view);
    return view;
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
  const refuse = (why: string): never => {
    throw new MeridianError("RequestFailed", `${cluster} was not drained: ${why}`);
  };
  // Without --strict, the drain itself reports unknown hosts.
  const unknownHosts = warnings.filter((warning) => warning.startsWith("no Gslb has the host "));
  for (const warning of warnings) if (!unknownHosts.includes(warning)) printError(`warning: ${warning}`);
  if (isStrict && unknownHosts.length > 0)
    refuse(`${unknownHosts.join("; ")}, and --strict is set; check the spelling of --host`);
  if (isStrict && (typeof preview === "string" || !isKnown(preview)))
    refuse(
      "its effect is unknown, and --strict is set; add a --context whose Gslbs you may read, or omit --strict",
    );
  if (typeof preview === "string" || preview.stranded === undefined) return;
  const effect = `${counted(preview.stranded.length, "host")} would have only drained or unhealthy clusters`;
  if (isStrict) refuse(`${effect}, and --strict is set; undrain or repair another cluster first`);
  const hosts = sampleText(preview.stranded.slice(0, 3), preview.stranded.length);
  if ((await confirm?.(`${effect}: ${hosts}. Drain ${cluster} anyway?`)) === false)
    refuse("you did not confirm it");
}

function isKnown({ moves, stays, warnings }: DrainPreview): boolean {
  if (moves.length + stays.length === 0) return warnings.length === 0;
  return stays.every(({ reason }) => reason !== "Unknown");
}
