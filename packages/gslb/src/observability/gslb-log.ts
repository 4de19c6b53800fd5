import { findCondition } from "@meridian/kube";
import type { Logger } from "@meridian/runtime";
import { reportedHostsMax, type PlanChanges } from "../decide/cluster-change.ts";
import { complexityProblem, type GslbPlan } from "../decide/plan-gslb.ts";
import { answeredTargets } from "../decide/strategy.ts";
import { rankOf } from "../policy/strategy-table.ts";

/** Limits the bytes that one reconcile logs if hosts have many addresses. */
const loggedTargetsMax = 1_000;

/** The condition reasons that are logged when they appear. The memory budget logs its own refusals. */
const loggedReasons: ReadonlySet<string> = new Set([
  "InvalidSpec",
  "TooManyRecords",
  "ExposedAddressesUnresolved",
  "RecordRefused",
  "StatusTooLarge",
]);

/** Logs Gslb decisions with k8gb's messages, which users search for. Only changes are logged. */
export class GslbLog {
  readonly #log: Logger;
  readonly #geoTag: string;

  constructor(log: Logger, geoTag: string) {
    this.#log = log.child({ controller: "gslb" });
    this.#geoTag = geoTag;
  }

  onReconciled(key: string, { before, after, clusters, withNewTargets }: PlanChanges): void {
    const changed = new Map(clusters.slice(0, reportedHostsMax).map((change) => [change.host, change]));
    if (before?.policy.policy?.strategyName !== after.policy.policy?.strategyName)
      this.#log.debug("Resolved strategy", { gslb: key, strategy: after.policy.policy?.strategyName });
    const problem = complexityProblem(after);
    if (problem !== undefined && complexityProblem(before) === undefined)
      this.#log.warn("a Gslb's reference is too complex", { gslb: key, problem });
    for (const { type, reason, message } of after.status.conditions ?? [])
      if (loggedReasons.has(reason) && findCondition(before?.status.conditions, type)?.reason !== reason)
        this.#log.warn("a Gslb has a problem", { gslb: key, reason, problem: message });
    const isOutsideZones = findCondition(after.status.conditions, "Accepted")?.reason === "HostOutsideZones";
    if (isOutsideZones && after.hosts.length === 0 && before?.hosts.length !== 0)
      this.#log.info("Skipping reconciliation: ZoneDelegation is not present or Status is empty", {
        gslb: key,
      });
    const logged = { hosts: 0, targets: 0 };
    for (const { host, health, decision } of withNewTargets) {
      if (logged.hosts === reportedHostsMax || logged.targets >= loggedTargetsMax)
        return this.#log.info("the targets of further hosts changed too", { gslb: key });
      if (decision === undefined) continue;
      const { A, AAAA } = answeredTargets(decision);
      const targets = [...A, ...AAAA];
      logged.hosts += 1;
      logged.targets += targets.length;
      const change = changed.get(host);
      const fields = { gslb: key, host, targets };
      if (change?.cause === "failover") this.#logFailover(after, { ...fields, workload: health });
      this.#log.info("Final target list", {
        ...fields,
        ...(decision.fallback && { whenAllDown: decision.fallback.mode }),
        ...(change === undefined ? {} : { cause: change.cause, from: change.from, to: change.to }),
      });
    }
  }

  #logFailover(plan: GslbPlan, fields: Readonly<Record<string, unknown>>): void {
    const strategy = plan.policy.policy?.strategy;
    const isPrimary = strategy !== undefined && rankOf(strategy, this.#geoTag) === 0;
    const role = isPrimary ? "primary" : "secondary";
    this.#log.info(
      isPrimary
        ? "Executing failover strategy for primary cluster"
        : "Executing failover strategy for secondary cluster",
      { ...fields, cluster: this.#geoTag, role },
    );
  }
}
