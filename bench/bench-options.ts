import { parseArgs } from "node:util";
import type { ApiserverSettings } from "./apiserver/apiserver-bench.ts";
import { BenchUsageError } from "./bench-usage-error.ts";
import type { ControllerSettings } from "./controller/controller-run.ts";
import { controllerSectionNames } from "./controller/section-names.ts";
import type { ControllerSectionName } from "./controller/section-names.ts";
import type { BenchSettings } from "./dns/bench-run.ts";
import { sectionNames } from "./dns/section-names.ts";
import type { SectionName } from "./dns/section-names.ts";
import type { FailoverSettings } from "./failover/failover-fleet.ts";
import type { FairnessSettings } from "./fairness/fairness-bench.ts";
import type { FootprintSettings } from "./footprint/footprint-bench.ts";
import type { ScaleSettings } from "./footprint/scale-bench.ts";
import type { FleetCase, GslbSettings } from "./gslb/measure-fleet.ts";

export interface BenchOptions {
  /** If unset, the balancer benchmark is skipped. */
  readonly gslbSettings: GslbSettings | undefined;
  /** If unset, the failover benchmark is skipped. */
  readonly failoverSettings: FailoverSettings | undefined;
  /** If unset, the footprint benchmark is skipped. */
  readonly footprintSettings: FootprintSettings | undefined;
  /** If unset, the scale benchmark is skipped. */
  readonly scaleSettings: ScaleSettings | undefined;
  /** If unset, the fairness benchmark is skipped. */
  readonly fairnessSettings: FairnessSettings | undefined;
  /** If unset, the API server benchmark is skipped. */
  readonly apiserverSettings: ApiserverSettings | undefined;
  readonly dnsSections: readonly SectionName[];
  readonly dnsSettings: BenchSettings;
  /** Names of the servers to measure. Default: all. */
  readonly dnsServers: readonly string[] | undefined;
  readonly controllerSections: readonly ControllerSectionName[];
  readonly controllerSettings: ControllerSettings;
  /** Names of the informers to measure. Default: all. */
  readonly controllerClients: readonly string[] | undefined;
  readonly smoke: boolean;
  readonly resume: boolean;
}

/** The four-cluster fleet loses two clusters, which leaves as many running as in the first fleet. */
const defaultFleets = "2x10,4x10,5x10,20x10,2x1000,5x1000,20x1000,2x10000,5x10000,20x10000";
/**
 * Limit on the Gslbs of all complete clusters together. Each costs about 150 KiB, and 15 ms of CPU until the fleet is
 * idle.
 */
const completeGslbsMax = 10_000;
/** Twenty complete clusters saturate two cores, and then never settle. */
const completeClustersMax = 10;
/** A smoke run does not wait for delayed status writes. */
const smokeQuietMs = 500;

export const benchUsage: string = `Usage: npm run bench -- [options]

Compares Meridian with other implementations and writes the results to bench/results/.

Options:
  --only NAME      Run only this benchmark; repeatable: gslb, failover, footprint, scale, fairness, dns, controller,
                   apiserver, or one section: ${sectionNames.join(", ")},
                   ${controllerSectionNames.join(", ")}
  --smoke          Check quickly that the benchmarks run; writes only to .cache/bench-smoke
  --resume         Continue an interrupted run; pass the same options
  --sizes N,N      dns: hosts in the zone (default 10,10000,1000000)
                   controller: objects (default 20000,100000)
                   apiserver: objects (default 10000)
                   failover: Gslbs (default 10,1000)
                   footprint: Gslbs (default 10,100,1000)
                   scale: Gslbs (default 10,1000,10000)
                   fairness: hosts of one Gslb (default 2000,4000,10000)
  --memory MIB     footprint: container memory limit (default 128)
                   scale: the same (default 128, or 512 above 1,000 Gslbs)
  --servers A,B    dns: servers to measure (Meridian, "Meridian (dgram)", gdnsd, NSD, Knot, BIND, CoreDNS)
                   apiserver: the same (Meridian, "Meridian + etcd", "kube-apiserver + etcd")
  --clients "A;B"  controller: clients to measure (Meridian, "client-go, JSON", "client-node 2.0.1", …)
  --fleets CxN,…   gslb: C clusters with N Gslbs each
                   (default ${defaultFleets})
  --rounds N       Number of rounds (default 5 for dns, 50 for failover, 1 for scale, 3 for the others)
  --seconds N      Duration of each dns load (default 2) or of the controller's live updates (default 60)
  --hours N        failover: simulated hours without an outage (default 24)
  --help           Show this help

Run it on an idle machine. It needs the Debian packages bind9, nsd, knot, gdnsd and dnsperf, and Go to build
CoreDNS, kube-apiserver, etcd and client-go. Other clients are installed from npm. The footprint and scale benchmarks
need root, buildah and runc. A missing dependency is reported and skipped; with CI=true it fails the run.`;

/** @throws BenchUsageError */
export function parseBenchOptions(args: readonly string[]): BenchOptions | "help" {
  const values = parsed(args);
  if (values.help) return "help";
  const benchmarks = ["gslb", "failover", "footprint", "scale", "fairness", "dns", "controller", "apiserver"];
  const known = [...benchmarks, ...sectionNames, ...controllerSectionNames];
  const only = (values.only ?? benchmarks).flatMap((names) => names.split(","));
  for (const name of only) {
    if (!known.includes(name))
      throw new BenchUsageError(`--only ${name}: unknown benchmark; must be one of ${known.join(", ")}`);
  }
  const { smoke } = values;
  return {
    gslbSettings: only.includes("gslb") ? gslbSettings(values) : undefined,
    failoverSettings: only.includes("failover") ? failoverSettings(values) : undefined,
    footprintSettings: only.includes("footprint") ? footprintSettings(values) : undefined,
    // It shares most of its code with the footprint benchmark, so a smoke run includes it only on request.
    scaleSettings:
      only.includes("scale") && (!smoke || values.only !== undefined) ? scaleSettings(values) : undefined,
    fairnessSettings: only.includes("fairness") ? fairnessSettings(values) : undefined,
    apiserverSettings: only.includes("apiserver") ? apiserverSettings(values) : undefined,
    dnsSections: sectionNames.filter((name) => only.includes("dns") || only.includes(name)),
    dnsSettings: {
      sizes: numbers("sizes", values.sizes) ?? (smoke ? [1000] : [10, 10_000, 1_000_000]),
      rounds: numbers("rounds", values.rounds)?.[0] ?? (smoke ? 1 : 5),
      seconds: numbers("seconds", values.seconds)?.[0] ?? (smoke ? 0.3 : 2),
      startWithinMs: smoke ? 20_000 : 120_000,
      warmSeconds: smoke ? 0.1 : 0.5,
      queries: smoke ? 20_000 : 500_000,
    },
    dnsServers: values.servers?.split(","),
    controllerSections: controllerSectionNames.filter(
      (name) => only.includes("controller") || only.includes(name),
    ),
    controllerSettings: controllerSettings(values),
    controllerClients: values.clients?.split(";"),
    smoke,
    resume: values.resume,
  };
}

function failoverSettings({ smoke, sizes, rounds, hours }: Values): FailoverSettings {
  return {
    sizes: numbers("sizes", sizes) ?? (smoke ? [10] : [10, 1_000]),
    rounds: numbers("rounds", rounds)?.[0] ?? (smoke ? 1 : 50),
    periodSeconds: smoke ? 3 : 30,
    quietMs: smoke ? smokeQuietMs : 1_000,
    starvedSeconds: smoke ? 1 : 60,
    simulatedHours: numbers("hours", hours)?.[0] ?? (smoke ? 0.01 : 24),
  };
}

function footprintSettings({ smoke, sizes, rounds, memory }: Values): FootprintSettings {
  return {
    sizes: numbers("sizes", sizes) ?? (smoke ? [10] : [10, 100, 1_000]),
    rounds: numbers("rounds", rounds)?.[0] ?? (smoke ? 1 : 3),
    memoryLimitMiB: numbers("memory", memory)?.[0] ?? 128,
    settleMs: smoke ? 0 : 3_000,
    idleMs: smoke ? 200 : 30_000,
  };
}

function scaleSettings({ smoke, sizes, rounds, memory }: Values): ScaleSettings {
  return {
    sizes: numbers("sizes", sizes) ?? (smoke ? [10] : [10, 1_000, 10_000]),
    rounds: numbers("rounds", rounds)?.[0] ?? 1,
    memoryLimitMiB: numbers("memory", memory)?.[0],
    idleMs: smoke ? 200 : 30_000,
  };
}

function fairnessSettings({ smoke, sizes, rounds }: Values): FairnessSettings {
  return {
    sizes: numbers("sizes", sizes) ?? (smoke ? [10] : [2_000, 4_000, 10_000]),
    endpointNames: smoke ? 10 : 10_000,
    gslbs: smoke ? 10 : 1_000,
    rounds: numbers("rounds", rounds)?.[0] ?? (smoke ? 1 : 3),
    afterMs: smoke ? 0 : 5_000,
  };
}

function apiserverSettings({ smoke, sizes, rounds, servers }: Values): ApiserverSettings {
  const objects = numbers("sizes", sizes)?.[0] ?? (smoke ? 20 : 10_000);
  return {
    objects: Math.ceil(objects / 10) * 10,
    lists: smoke ? 1 : 10,
    watchers: smoke ? 10 : 1_000,
    watchedUpdates: Math.min(objects, 300),
    rounds: numbers("rounds", rounds)?.[0] ?? (smoke ? 1 : 3),
    servers: servers?.split(","),
  };
}

function controllerSettings(values: Values): ControllerSettings {
  const { smoke } = values;
  const rounds = numbers("rounds", values.rounds)?.[0];
  return {
    sizes: numbers("sizes", values.sizes) ?? (smoke ? [500] : [20_000, 100_000]),
    rounds: rounds ?? (smoke ? 1 : 3),
    largeRounds: rounds ?? (smoke ? 1 : 2),
    liveSeconds: numbers("seconds", values.seconds)?.[0] ?? (smoke ? 1 : 60),
    updatesPerSecond: smoke ? 50 : 200,
    halfOpenMs: smoke ? 1_000 : 70_000,
    reconcileKeys: smoke ? 1_000 : 20_000,
  };
}

function gslbSettings({ smoke, fleets }: Values): GslbSettings {
  const text = fleets ?? (smoke ? "2x10,4x40" : defaultFleets);
  const plans = text.split(",").map((each): FleetCase => {
    const [, clusters, gslbs] = (/^(\d+)x(\d+)$/.exec(each) ?? []).map(Number);
    if (clusters === undefined || gslbs === undefined || clusters < 2 || clusters > 200 || gslbs < 1)
      throw new BenchUsageError(
        `--fleets ${each}: must be CLUSTERSxGSLBS with 2 to 200 clusters, for example --fleets 2x10,5x1000`,
      );
    return {
      program: "meridian-cluster",
      clusters,
      gslbs,
      standIns: clusters > completeClustersMax || clusters * gslbs > completeGslbsMax ? clusters - 2 : 0,
      tries: [
        ...(clusters <= 4 && gslbs <= 100 ? (["apply"] as const) : []),
        ...(clusters === 2 ? (["restart"] as const) : []),
        ...(clusters === 4 ? (["lost peers"] as const) : []),
      ],
    };
  });
  const polling = plans
    .filter(({ clusters, gslbs }) => clusters === 2 && gslbs <= 1_000)
    .map((plan): FleetCase => ({ ...plan, program: "polling-cluster", tries: [] }));
  return {
    fleets: [...polling, ...plans],
    periodSeconds: smoke ? 3 : 30,
    changes: smoke ? 4 : 16,
    applied: smoke ? 20 : 1_000,
    applyRounds: smoke ? 1 : 3,
    quietMs: smoke ? smokeQuietMs : undefined,
  };
}

interface Values {
  readonly help: boolean;
  readonly smoke: boolean;
  readonly resume: boolean;
  readonly only?: string[];
  readonly memory?: string;
  readonly sizes?: string;
  readonly servers?: string;
  readonly clients?: string;
  readonly fleets?: string;
  readonly rounds?: string;
  readonly seconds?: string;
  readonly hours?: string;
}

function parsed(args: readonly string[]): Values {
  try {
    return parseArgs({
      args: [...args],
      options: {
        help: { type: "boolean", default: false },
        smoke: { type: "boolean", default: false },
        resume: { type: "boolean", default: false },
        only: { type: "string", multiple: true },
        memory: { type: "string" },
        sizes: { type: "string" },
        servers: { type: "string" },
        clients: { type: "string" },
        fleets: { type: "string" },
        rounds: { type: "string" },
        seconds: { type: "string" },
        hours: { type: "string" },
      },
    }).values;
  } catch (error) {
    throw new BenchUsageError(error instanceof Error ? error.message : String(error));
  }
}

function numbers(name: string, text: string | undefined): number[] | undefined {
  const values = text?.split(",").map(Number);
  if (values?.some((value) => !(value > 0)) === true)
    throw new BenchUsageError(`--${name} ${text}: must be greater than 0, for example --${name} 5`);
  return values;
}
