import { findCondition } from "@meridian/kube";
import { healthCheckAnnotations } from "../../resources/gslb-annotations.ts";
import { listed, truncatedList } from "../../text/phrases.ts";
import { joinMessages } from "../../text/short-text.ts";
import { isProbed, outsideVerdictText } from "../health/check-text.ts";
import { failingAddresses, type CheckedAddress } from "../health/health-check-plan.ts";
import { isVote } from "../health/outside-verdicts.ts";
import { checkText } from "../health/health-check-settings.ts";
import type { GslbSnapshot } from "../gslb-snapshot.ts";
import type { HostPlan } from "../host-plan.ts";
import { messagePartsMax, outcome, satisfied, type ConditionOutcome } from "./condition-types.ts";

const networksSetting = "MERIDIAN_HEALTH_CHECK_NETWORKS";

/**
 * Present only while the Gslb has an active check. An address without a verdict is reported like one that passes, so
 * that a restart writes no status.
 */
export function healthChecksPassing(hosts: readonly HostPlan[]): ConditionOutcome | undefined {
  const settings = hosts.find(({ check }) => check !== undefined)?.check?.settings;
  if (settings === undefined) return undefined;
  const addresses = hosts.flatMap(({ check }) => check?.addresses ?? []);
  const named = (test: (checked: CheckedAddress) => boolean): string =>
    [...new Set(addresses.filter(test).map(({ address }) => address))].join(", ");
  const problems: { readonly reason: string; readonly message: string }[] = [];
  for (const host of hosts) {
    const text = failingText(host);
    if (text !== undefined) problems.push({ reason: "HealthCheckFailing", message: `${host.host}: ${text}` });
    if (problems.length === messagePartsMax) break;
  }

  const disabled = addresses.find(({ state }) => state === "disabled");
  // With outside observers, a cluster need not probe its own addresses.
  if (disabled !== undefined && (settings.isFromOutside !== true || disabled.forbidden !== undefined))
    problems.push(disabledProblem(checkText(settings), disabled));
  const refused = named(({ state, outside }) => state === "notAllowed" && outside === undefined);
  if (refused !== "")
    problems.push({
      reason: "AddressNotAllowed",
      message: `addresses outside ${networksSetting} are not checked and stay in the answer unless all others fail: ${refused}; an administrator can add their network`,
    });
  const waiting = named(({ awaitsCertificate = false }) => awaitsCertificate);
  if (waiting !== "")
    problems.push({
      reason: "AwaitingCertificate",
      message: `the ${checkText(settings)} fails at ${waiting}, but is not applied before the host's first certificate, so that an HTTP-01 challenge can succeed; check the certificate's issuer`,
    });
  const unobserved = named(({ outside }) => outside?.observations?.some(isVote) === false);
  if (unobserved !== "")
    problems.push({
      reason: "NoObservers",
      message: `no peer or witness probes ${unobserved}; each needs the peer key, a direct connection to this cluster, and the addresses in its own ${networksSetting}${settings.proxyProtocol === undefined ? "" : ", and must allow proxy-protocol in MERIDIAN_HEALTH_CHECK_ALLOW"}`,
    });
  const [first] = problems;
  if (first !== undefined)
    return outcome("HealthChecksPassing", "False", {
      reason: first.reason,
      message: joinMessages(problems.map(({ message }) => message)),
    });

  const internal = named(isOnlyProbedInCluster);
  const note =
    internal === ""
      ? ""
      : `; ${inClusterText(internal)}; to test it, set ${healthCheckAnnotations.fromOutside}: "true"`;
  return satisfied("HealthChecksPassing", `no address fails the ${checkText(settings)}${note}`);
}

/** Keeps the condition while the referenced object is missing. Without it, the memory budget would take the check for a new one. */
export function pausedHealthCheck({ gslb, reference }: GslbSnapshot): ConditionOutcome | undefined {
  const isGone = reference.kind === "failed" && reference.gone;
  if (!isGone || gslb.metadata.annotations?.[healthCheckAnnotations.protocol] === undefined) return undefined;
  if (findCondition(gslb.status?.conditions, "HealthChecksPassing") === undefined) return undefined;
  return satisfied("HealthChecksPassing", "no address is checked while the referenced object is missing");
}

function disabledProblem(
  check: string,
  { forbidden }: CheckedAddress,
): { readonly reason: string; readonly message: string } {
  if (forbidden === undefined)
    return {
      reason: "HealthChecksDisabled",
      message: `the ${check} is not run, so no address is withdrawn; an administrator can enable checks with ${networksSetting}, except in the playground`,
    };
  return {
    reason: "OptionNotAllowed",
    message: `this cluster does not run the ${check}, because it uses ${listed(forbidden)}; an administrator can allow that with MERIDIAN_HEALTH_CHECK_ALLOW`,
  };
}

/** Whether an address is probed, but by nobody whose probes pass through its load balancer. */
export function isOnlyProbedInCluster(checked: CheckedAddress): boolean {
  return checked.staysInCluster === true && checked.outside === undefined && isProbed(checked);
}

export function inClusterText(addresses: string): string {
  return `probes of ${addresses} do not leave the cluster, because kube-proxy handles them on the node, so they miss a broken load balancer`;
}

/** Names a host's check and the addresses that fail it, if any. */
export function failingText({ check }: Pick<HostPlan, "check">): string | undefined {
  const failing = [
    ...failingAddresses(check).map(({ address, cause }) => `${address} (${cause})`),
    ...(check?.addresses ?? []).flatMap(({ address, state, outside }) =>
      state === "failing" || outside?.isFailing !== true
        ? []
        : `${address} from outside the cluster: ${outsideVerdictText(outside)}`,
    ),
  ];
  if (check === undefined || failing.length === 0) return undefined;
  return `the ${checkText(check.settings)} fails at ${truncatedList(failing)}`;
}
