import { inClusterText, isOnlyProbedInCluster } from "../src/decide/conditions/health-check-conditions.ts";
import { outsideVerdictText } from "../src/decide/health/check-text.ts";
import { healthCheckAnnotations } from "../src/resources/gslb-annotations.ts";
import type { CheckNote } from "./fleet-model.ts";
import type { Answer } from "./host-answers.ts";

/** What a host's passing health checks may be missing. A failing check is in the Gslb's conditions. */
export function checkNotes(answers: readonly Answer[]): readonly CheckNote[] {
  return answers.flatMap(({ cluster: { name: cluster }, local }) => {
    const addresses = local.record?.local?.check?.addresses ?? [];
    const notes = addresses.flatMap(({ address, outside }): readonly CheckNote[] => {
      if (
        outside?.isFailing !== false ||
        outside.observations?.some(({ state }) => state === "failing") !== true
      )
        return [];
      const message = `${address} fails its check from some places; ${outsideVerdictText(outside)}`;
      return [
        {
          cluster,
          message,
          remedy: "Check the network path and the firewall rules between that observer and the address.",
        },
      ];
    });
    const internal = addresses.filter(isOnlyProbedInCluster).map(({ address }) => address);
    if (internal.length === 0) return notes;
    const remedy = `To have peers probe it, annotate the Gslb with ${healthCheckAnnotations.fromOutside}: "true".`;
    return [...notes, { cluster, message: inClusterText(internal.join(", ")), remedy }];
  });
}
