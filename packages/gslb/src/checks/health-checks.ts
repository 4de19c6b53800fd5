import { EventEmitter } from "node:events";
import { deepEqual, parseObjectKey } from "@meridian/kube";
import type { Logger, Runtime } from "@meridian/runtime";
import type { HealthCheckConfig } from "../config/health-check-config.ts";
import type { CheckedAddress, CheckVerdicts } from "../decide/health/health-check-plan.ts";
import {
  restrictedOptionsOf,
  type HealthCheck,
  type RestrictedOption,
} from "../decide/health/health-check-settings.ts";
import { afterProbe, type CheckProgress, type ProbeResult } from "../decide/health/health-check-state.ts";
import type { HostPlan } from "../decide/host-plan.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import { finish, type Steps } from "../tasks/steps.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { AllowedNetworks } from "./allowed-networks.ts";
import { Prober, type PeriodicProbe, type ProbeCounts } from "./prober.ts";

export interface HealthChecksOptions {
  /** Default: checks are off. */
  readonly config: HealthCheckConfig | undefined;
  readonly tasks: TaskScope;
  /** Other checks whose concurrency limit these share. */
  readonly sharesSlotsWith?: HealthChecks | undefined;
  /** The log field for the key. Default: `gslb`. */
  readonly keyField?: string;
}

interface HealthChecksEvents {
  /** A verdict on an address of this Gslb has changed. */
  change: [key: string];
}

/** The check of one address for one host of a Gslb. */
interface RunningCheck {
  readonly settings: HealthCheck;
  readonly stop: () => void;
  progress: CheckProgress;
}

interface VerdictChange {
  readonly check: WantedCheck;
  readonly result: ProbeResult;
  readonly from: CheckedAddress["state"];
  readonly to: CheckedAddress["state"];
}

interface WantedCheck {
  readonly key: string;
  readonly host: string;
  readonly settings: HealthCheck;
  readonly planned: CheckedAddress;
}

/** Thousands of hosts can share a probe. Logging each would delay every failover, and their lines have the same details. */
const loggedChangesMax = 20;

/** Runs the active checks that the Gslbs' plans ask for, and holds their verdicts. Reading a verdict never blocks. */
export class HealthChecks extends EventEmitter<HealthChecksEvents> {
  readonly #log: Logger;
  readonly #tasks: TaskScope;
  readonly #allowed: AllowedNetworks;
  readonly #allowedOptions: readonly RestrictedOption[];
  readonly #prober: Prober;
  readonly #keyField: string;
  /** By the Gslb's key, and then by `checkId`. */
  readonly #running = new Map<string, Map<string, RunningCheck>>();
  /** The verdicts that the current probe result has changed. */
  readonly #changes: VerdictChange[] = [];

  constructor(
    runtime: Pick<Runtime, "clock" | "network" | "random" | "log">,
    { config, tasks, sharesSlotsWith, keyField = "gslb" }: HealthChecksOptions,
  ) {
    super();
    this.#log = runtime.log;
    this.#tasks = tasks;
    this.#allowed = new AllowedNetworks(config?.networks ?? []);
    this.#allowedOptions = config?.allowed ?? [];
    this.#keyField = keyField;
    this.#prober =
      sharesSlotsWith === undefined
        ? new Prober(runtime, { concurrency: config?.concurrency ?? 1, tasks })
        : sharesSlotsWith.#prober;
  }

  get isEnabled(): boolean {
    return !this.#allowed.isEmpty;
  }

  /** The options of a check that the administrator has not allowed. */
  forbiddenOptions(check: HealthCheck): readonly RestrictedOption[] {
    return restrictedOptionsOf(check).filter((option) => !this.#allowedOptions.includes(option));
  }

  get counts(): ProbeCounts {
    return this.#prober.counts;
  }

  verdictsOf(key: string): CheckVerdicts {
    return (host, address, check) => {
      if (this.#allowed.isEmpty) return { state: "disabled" };
      const forbidden = check === undefined ? [] : this.forbiddenOptions(check);
      if (forbidden.length > 0) return { state: "disabled", forbidden };
      if (this.#allowed.destination(address) === undefined) return { state: "notAllowed" };
      return this.#running.get(key)?.get(checkId(host, address))?.progress.verdict;
    };
  }

  /** Runs exactly these checks for a Gslb. If a check's settings change, its verdict stays and its counts restart. */
  set(key: string, hosts: readonly Pick<HostPlan, "host" | "check">[]): void {
    finish(this.setInSteps(key, hosts));
  }

  /** Like `set`, in steps. Another call may replace the remaining steps. */
  *setInSteps(key: string, hosts: readonly Pick<HostPlan, "host" | "check">[]): Steps {
    const all = this.#running.get(key) ?? new Map<string, RunningCheck>();
    const wanted = new Set<RunningCheck>();
    for (const { host, check } of hosts) {
      if (check === undefined || this.forbiddenOptions(check.settings).length > 0) continue;
      const { settings } = check;
      for (const planned of check.addresses) {
        const id = checkId(host, planned.address);
        const old = all.get(id);
        const isSame = deepEqual(old?.settings, settings);
        // An unchanged check is cheap, and frequent calls must get past those to the new ones.
        if (!isSame || wanted.size % 16 === 0) yield;
        const running = isSame ? old : this.#start({ key, host, settings, planned }, old);
        if (running === undefined) continue;
        wanted.add(running);
        this.#running.set(key, all.set(id, running));
        if (!isSame) old?.stop();
      }
    }
    // Stop last, so that a probe that is still needed keeps its schedule.
    for (const [id, old] of all) {
      if (wanted.has(old)) continue;
      all.delete(id);
      old.stop();
      yield;
    }
    if (all.size === 0) this.#running.delete(key);
  }

  /** Returns `undefined` if the address may not be probed. */
  #start(wanted: WantedCheck, old: RunningCheck | undefined): RunningCheck | undefined {
    const { key, settings } = wanted;
    const { address, state, cause } = wanted.planned;
    const plannedVerdict = { state, ...(cause && { cause }) };
    const destination = this.#allowed.destination(address);
    if (destination === undefined) return undefined;
    const running: RunningCheck = {
      settings,
      progress: { verdict: old?.progress.verdict ?? plannedVerdict, recent: [] },
      stop: this.#prober.listen(periodicProbe(settings, destination), {
        tenant: parseObjectKey(key).namespace ?? "",
        onResult: (result) => this.#count(running, wanted, result),
      }),
    };
    return running;
  }

  #count(running: RunningCheck, check: WantedCheck, result: ProbeResult): void {
    const before = running.progress.verdict;
    running.progress = afterProbe(running.progress, result, running.settings);
    const { verdict } = running.progress;
    if (verdict === before) return;
    this.#changes.push({ check, result, from: before.state, to: verdict.state });
    if (this.#changes.length === 1) this.#tasks.start("report health checks", () => this.#reportChanges());
  }

  async #reportChanges(): Promise<void> {
    // Wait until all checks that share the probe have its result.
    await Promise.resolve();
    const changes = this.#changes.splice(0);
    const failed = changes.filter(({ to }) => to === "failing");
    const recovered = changes.filter(({ from, to }) => from === "failing" && to !== "failing");
    for (const group of [failed, recovered])
      group.slice(0, loggedChangesMax).forEach((change, at, logged) => {
        const isLast = at === logged.length - 1;
        this.#logChange(change, isLast ? group.length - logged.length : 0);
      });
    for (const key of new Set(changes.map(({ check }) => check.key))) this.emit("change", key);
  }

  /** Only the log has the details, because tenants cannot read it. */
  #logChange(
    { check: { key, host, planned, settings }, result, to }: VerdictChange,
    furtherHosts: number,
  ): void {
    const fields = {
      [this.#keyField]: key,
      host,
      address: planned.address,
      port: settings.port,
      ...(furtherHosts > 0 && { furtherHosts }),
    };
    const detail = result.kind === "failed" ? result.detail : `status ${result.status}`;
    if (to === "failing") this.#log.warn("health check is failing", { ...fields, detail });
    else this.#log.info("health check passes again", fields);
  }
}

function checkId(host: string, address: string): string {
  return `${host} ${address}`;
}

function periodicProbe(check: HealthCheck, address: string): PeriodicProbe {
  const { protocol, port, http, proxyProtocol, intervalSeconds, timeoutSeconds } = check;
  const { host = address, headers, body, grpcService } = http ?? {};
  return {
    to: { address, port },
    ...(protocol === "https" && {
      tls: { serverName: host, insecureSkipVerify: http?.verifyCertificate === false },
    }),
    ...(http && { http: { host, path: http.path, ...omitUndefined({ headers, body, grpcService }) } }),
    ...(proxyProtocol && { proxyProtocol }),
    timeoutMs: timeoutSeconds * 1000,
    intervalMs: intervalSeconds * 1000,
  };
}
