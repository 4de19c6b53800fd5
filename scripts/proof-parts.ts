/** One step of a part: a command and its environment. */
export interface ProofStep {
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** How many units of the part's goal it covers. */
  readonly units: number;
}

/** A randomized test that CI only runs at a reduced size. */
export interface ProofPart {
  readonly name: string;
  readonly unit: string;
  /** The full size, in units. */
  readonly goal: number;
  /** Returns the step with this number, counted from 1. A step depends only on its number. */
  readonly step: (number: number) => ProofStep;
}

const node = [process.execPath, "--enable-source-maps"];

function testStep(file: string, units: number, env: Readonly<Record<string, number>>): ProofStep {
  const texts = Object.entries(env).map(([name, value]) => [name, String(value)]);
  return { command: [...node, file], units, env: Object.fromEntries(texts) as Record<string, string> };
}

export const proofParts: readonly ProofPart[] = [
  {
    name: "kill -9 during writes, for each storage backend",
    unit: "kills",
    goal: 1_000,
    step: () =>
      testStep("packages/apiserver/dist/storage/lmdb-crash.process.test.js", 20, {
        MERIDIAN_STORAGE_KILLS: 20,
      }),
  },
  {
    name: "write-ahead log crashes on a simulated disk",
    unit: "seeds",
    goal: 1_000,
    step: () =>
      testStep("packages/apiserver/dist/storage/storage-crash.test.js", 1_000, {
        MERIDIAN_STORAGE_SEEDS: 1_000,
      }),
  },
  {
    name: "the simulated fleet",
    unit: "seeds",
    goal: 10_000,
    step: (number) => ({
      command: [
        ...node,
        "dist/test/simulation/main.js",
        "--record",
        "--seeds",
        "250",
        "--from",
        String(250 * (number - 1) + 1),
      ],
      env: {},
      units: 250,
    }),
  },
  {
    name: "informer caches match the API server after network faults and restarts",
    unit: "programs",
    goal: 20_000,
    step: (number) =>
      testStep("dist/test/conformance/copy-equals-truth.slow.test.js", 100, {
        MERIDIAN_RUNS: 100,
        MERIDIAN_SEED: number,
      }),
  },
  {
    name: "informer caches and handlers against the testing kit's API",
    unit: "programs",
    goal: 50_000,
    step: (number) =>
      testStep("packages/controller/dist/testing/programs/check-informers.slow.test.js", 500, {
        MERIDIAN_RUNS: 500,
        MERIDIAN_SEED: number,
      }),
  },
  {
    name: "at most one leader under pauses, partitions, restarts and clock drift",
    unit: "programs",
    goal: 20_000,
    step: (number) =>
      testStep("packages/controller/dist/leader/leader-elector.property.slow.test.js", 500, {
        MERIDIAN_RUNS: 500,
        MERIDIAN_SEED: number,
      }),
  },
  {
    name: "no memory or handle leaks in informers that are disconnected every five seconds",
    unit: "minutes",
    goal: 60,
    step: () => testStep("dist/e2e/copy-soak.test.js", 60, { MERIDIAN_SOAK_SECONDS: 3_600 }),
  },
  {
    name: "the controller library against other kube-apiserver configurations",
    unit: "suites",
    goal: 1,
    step: () =>
      testStep("dist/e2e/controller-conformance-configurations.test.js", 1, {
        MERIDIAN_CONFIGURATIONS: 1,
      }),
  },
  {
    name: "lost updates",
    unit: "seeds",
    goal: 1_000,
    step: (number) =>
      testStep("dist/test/conformance/lost-updates.slow.test.js", 5, {
        MERIDIAN_SEEDS: 5,
        MERIDIAN_SEED: 5 * number,
      }),
  },
  {
    name: "answers match BIND, NSD and Knot on random zones",
    unit: "zones",
    goal: 5_000,
    step: (number) =>
      testStep("dist/test/conformance/dns-differential.process.test.js", 50, {
        MERIDIAN_ZONES: 50,
        MERIDIAN_SEED: number,
      }),
  },
  {
    name: "mutated DNS packets through the authority",
    unit: "packets",
    goal: 10_000_000,
    step: (number) =>
      testStep("dist/test/fuzz/dns-packets.test.js", 1_000_000, {
        MERIDIAN_FUZZ_SEED: number,
        MERIDIAN_FUZZ_RUNS: 5,
      }),
  },
  {
    name: "mutated datagrams and TCP frames to a running server",
    unit: "datagrams",
    goal: 10_000_000,
    step: (number) =>
      testStep("dist/test/fuzz/dns-server.process.test.js", 1_000_000, { MERIDIAN_FUZZ_SEED: number }),
  },
  {
    name: "malformed API requests",
    unit: "requests",
    goal: 2_000_000,
    step: (number) => testStep("dist/test/fuzz/api-requests.test.js", 25_000, { MERIDIAN_FUZZ_SEED: number }),
  },
  {
    name: "mutated inputs of every parser",
    unit: "seeds",
    goal: 500,
    step: (number) => testStep("dist/test/fuzz/parsers.test.js", 1, { MERIDIAN_FUZZ_SEED: number }),
  },
];
