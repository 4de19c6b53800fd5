import type { CheckedAddress } from "./health-check-plan.ts";
import type { Observation, OutsideVerdict } from "./health-check-state.ts";

// The wording of an address's verdicts, which conditions, commands and the console share.

const localStates = {
  passing: "passing",
  failing: "failing",
  unknown: "no verdict yet, counts as healthy",
  disabled: "not checked: health checks are disabled",
  notAllowed: "not checked: outside MERIDIAN_HEALTH_CHECK_NETWORKS",
};

/** This cluster's own verdict, such as "failing: no response". */
function localVerdictText(checked: CheckedAddress): string {
  const { state, cause, forbidden, awaitsCertificate = false, outside } = checked;
  if (awaitsCertificate) return "failing, but counts as healthy until the host has its first certificate";
  if (forbidden !== undefined)
    return `not checked: MERIDIAN_HEALTH_CHECK_ALLOW lacks ${forbidden.join(", ")}`;
  if (outside !== undefined && !isProbed(checked)) return "not probed by this cluster";
  const note =
    checked.staysInCluster === true && isProbed(checked)
      ? " (the probe does not leave the cluster, so it misses the load balancer)"
      : "";
  return `${localStates[state]}${cause === undefined ? "" : `: ${cause}`}${note}`;
}

export function isProbed({ state }: CheckedAddress): boolean {
  return state !== "disabled" && state !== "notAllowed";
}

/** The observers' result, and what each of them sees. */
export function outsideVerdictText({ observations, isFailing, isWithdrawn }: OutsideVerdict): string {
  if (observations?.length === 0) return "no observer";
  const hasFailure = observations?.some(({ state }) => state === "failing") === true;
  const kept = isWithdrawn ? "" : ", but kept because no other address would remain";
  const result = isFailing ? `failing${kept}` : hasFailure ? "not withdrawn" : "no failure";
  return `${result} (${observations?.map(observationText).join(", ") ?? "waiting for the observers"})`;
}

function observationText({ observer, state, cause }: Observation): string {
  const texts = {
    passing: "passing",
    failing: cause,
    unknown: "no verdict yet",
    notAllowed: "not allowed to probe it",
  };
  return `${observer}: ${texts[state]}`;
}

/** One line for this cluster's verdict on an address, and one for the outside observers'. */
export function addressLines(checked: CheckedAddress): readonly string[] {
  const { address, outside } = checked;
  return [
    `${address} ${localVerdictText(checked)}`,
    ...(outside ? [`${address} from outside: ${outsideVerdictText(outside)}`] : []),
  ];
}
