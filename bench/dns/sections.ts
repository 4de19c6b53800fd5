import type { BenchRun } from "./bench-run.ts";
import { hostsText } from "./bench-zone.ts";
import { latencyFigures, loadFigures, measureLoads } from "./load-section.ts";
import type { LoadCase } from "./load-section.ts";
import { measureMemory, memoryFigures } from "./memory-section.ts";
import { measurePolicies, policiesFigures } from "./policies-section.ts";
import type { Figure } from "../report/sample.ts";
import type { SectionName } from "./section-names.ts";
import { measureTwoWorkers, twoWorkersFigures } from "./two-workers-section.ts";
import { measureUpdates, updateFigures } from "./update-section.ts";

/** A section of the DNS benchmark that can be run on its own. */
export interface Section {
  readonly title: string;
  readonly figures: readonly Figure[];
  readonly measure: (run: BenchRun) => Promise<void>;
}

/** Queries per second in the latency section: half the throughput of the slowest server. */
const pace = 20_000;

export const sections: Readonly<Record<SectionName, Section>> = {
  "dns-udp": {
    title: "UDP, with one worker and the client on separate cores",
    figures: loadFigures,
    async measure(run) {
      for (const hosts of run.settings.sizes) {
        const cases = (["hit", "mixed"] as const).map((mix) => loadCase("dns-udp", { hosts, mix }));
        await measureLoads(run, { hosts, cookies: false }, cases);
      }
    },
  },
  "dns-cookies": {
    title: "UDP with a valid server cookie (client cookie only for CoreDNS)",
    figures: loadFigures,
    measure: (run) => measureOneLoad(run, "dns-cookies", { mix: "hit", cookie: true }),
  },
  "dns-tcp": {
    title: "TCP, pipelined: 8 connections, 100 queries outstanding",
    figures: loadFigures,
    measure: (run) => measureOneLoad(run, "dns-tcp", { mix: "hit", transport: "tcp" }),
  },
  "dns-two-workers": {
    title: "UDP, with two workers and two client threads sharing both cores",
    figures: twoWorkersFigures,
    measure: measureTwoWorkers,
  },
  "dns-latency": {
    title: `UDP latency at ${pace.toLocaleString("en-US")} queries per second`,
    figures: latencyFigures,
    measure: (run) => measureOneLoad(run, "dns-latency", { mix: "mixed", pace }),
  },
  "dns-memory": {
    title: "Start-up time and memory (at most three rounds for a million hosts)",
    figures: memoryFigures,
    measure: measureMemory,
  },
  "dns-update": {
    title: "Time until a TSIG-signed dynamic update is visible, polled continuously",
    figures: updateFigures,
    measure: measureUpdates,
  },
  "dns-policies": {
    title: "UDP, a weighted host against one with a split, a gradual move, location and weights",
    figures: policiesFigures,
    measure: measurePolicies,
  },
};

function measureOneLoad(
  run: BenchRun,
  section: SectionName,
  load: Omit<LoadCase, "section" | "case" | "hosts">,
): Promise<void> {
  const hosts = run.mainSize;
  const cookies = load.cookie === true;
  return measureLoads(run, { hosts, cookies }, [loadCase(section, { ...load, hosts })]);
}

function loadCase(section: SectionName, load: Omit<LoadCase, "section" | "case">): LoadCase {
  return { ...load, section, case: `${hostsText(load.hosts)}, ${load.mix}` };
}
