import { writeFile } from "node:fs/promises";
import path from "node:path";
import { fileURLToPath } from "node:url";
import type { Figure } from "../report/sample.ts";
import type { BenchRun } from "./bench-run.ts";
import { hostsText, origin } from "./bench-zone.ts";
import { dnsperf } from "./dnsperf.ts";
import { queryUdp } from "./query-udp.ts";

export const policiesFigures: readonly Figure[] = [
  { key: "weighted", title: "weighted, µs CPU/query", digits: 2, compared: false },
  { key: "complex", title: "complex, µs CPU/query", digits: 2, compared: false },
  { key: "ratio", title: "ratio", digits: 3, compared: false },
];

const section = "dns-policies";
const program = fileURLToPath(new URL("./policy-server.js", import.meta.url));
/** The ECS option for 10.1.2.0/24, which is an internal client. Without it, the client is external. */
const cases = { "no client subnet": undefined, "client subnet": Uint8Array.of(0, 1, 24, 0, 10, 1, 2) };
const kinds = ["weighted", "complex"] as const;

/** Compares the CPU per query of the operator's most complex policy with that of a weighted host, in one process. */
export async function measurePolicies(run: BenchRun): Promise<void> {
  const driver = run.drivers.find(({ name }) => name === "Meridian");
  if (driver === undefined) return;
  const hosts = Math.min(run.mainSize, 10_000);
  await using server = await run.start(
    {
      ...driver,
      prepare: async ({ zoneFile, port }) => ({
        command: [process.execPath, program, zoneFile, `${port}`, `${hosts}`],
      }),
    },
    { hosts },
  );
  if (server === undefined) return;
  const { port } = server;
  for (const kind of kinds) {
    // The stride is prime, so that consecutive queries do not read neighbouring memory.
    const lines = Array.from(
      { length: hosts },
      (_, index) => `${kind}${(index * 7919) % hosts}.${origin} A\n`,
    );
    await writeFile(path.join(run.folder, kind), lines.join(""));
    const answer = await queryUdp(port, { name: `${kind}0.${origin}`, type: "A" }, 2_000);
    if (answer?.header.answers !== 2)
      run.fail(`${section}: the ${kind} host does not return one cluster's addresses`);
  }
  const measure = async (kind: string, subnet: Uint8Array | undefined, seconds: number): Promise<number> => {
    const before = await server.cpuSeconds();
    const { completed, rcodes } = await dnsperf({
      ...{ port, seconds, subnet, threads: 1, clients: 8, outstanding: 100, percentiles: false },
      queryFile: path.join(run.folder, kind),
      transport: "udp",
      pace: undefined,
      cookie: undefined,
      placement: run.placement.realTime("1"),
    });
    if (rcodes["NOERROR"] !== completed) run.fail(`${section}, ${kind}: rcodes ${JSON.stringify(rcodes)}`);
    return (((await server.cpuSeconds()) - before) / completed) * 1e6;
  };
  for (const [name, subnet] of Object.entries(cases)) {
    for (const kind of kinds) await measure(kind, subnet, run.settings.warmSeconds);
    for (let round = 0; round < run.settings.rounds; round++) {
      const sample = { section, case: `${hostsText(hosts)}, ${name}`, server: driver.name, round } as const;
      if (run.journal.has(sample)) continue;
      const cpu = { weighted: 0, complex: 0 };
      for (const kind of round % 2 === 0 ? kinds : kinds.toReversed())
        cpu[kind] = await measure(kind, subnet, run.settings.seconds);
      await run.record({ ...sample, values: { ...cpu, ratio: cpu.complex / cpu.weighted } });
    }
  }
}
