import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { knownDifferences } from "./differential/known-differences.ts";
import { pickMutations } from "./differential/mutations.ts";
import { ObservedServer } from "./differential/observed-server.ts";
import { differences } from "./differential/outcomes.ts";
import { readSamples } from "./differential/samples.ts";
import { type MeridianApiserver, startMeridianApiserver } from "../test/support/meridian-apiserver.ts";
import { realControlPlaneAbsence, startRealControlPlane } from "../test/support/real-control-plane.ts";
import type { RealControlPlane } from "../test/support/real-control-plane.ts";

// Sends a sample of every built-in kind, and seeded mutations of it, to kube-apiserver and to our API server. Compares
// the status code, the reason and field of each cause, and the returned object.

const seed = Number(process.env["MERIDIAN_SEED"] ?? 1);
const mutationsPerSample = Number(process.env["MERIDIAN_MUTATIONS"] ?? 12);
const samples = await readSamples();

describe(`built-in kinds, seed ${seed}`, { skip: (await realControlPlaneAbsence()) ?? false }, () => {
  let plane: RealControlPlane;
  let meridian: MeridianApiserver;
  let real: ObservedServer;
  let ours: ObservedServer;

  before(async () => {
    meridian = await startMeridianApiserver();
    plane = await startRealControlPlane({
      apiserverArgs: ["--allow-privileged"],
      serviceAccountAdmission: true,
    });
    real = new ObservedServer({ url: plane.url, caPem: plane.caPem, token: plane.tokens.admin });
    ours = new ObservedServer(meridian);
    await real.create({ apiVersion: "v1", kind: "ServiceAccount", metadata: { name: "default" } });
  });
  after(async () => {
    real?.[Symbol.dispose]();
    ours?.[Symbol.dispose]();
    await plane?.[Symbol.asyncDispose]();
    await meridian?.[Symbol.asyncDispose]();
  });

  it("every kind that kube-apiserver stores has a sample", async () => {
    const sampled = new Set(samples.map(({ apiVersion, kind }) => `${apiVersion} ${kind}`));
    const missing = (await real.storedKinds()).filter((kind) => !sampled.has(kind));
    assert.deepEqual(missing, ["apiregistration.k8s.io/v1 APIService"]);
  });

  for (const sample of samples) {
    const name = `${sample.kind}/${sample.metadata.name}`;
    it(name, async () => {
      const mutations = pickMutations(sample, seed, mutationsPerSample);
      const [expected, actual] = await Promise.all([
        real.observe(sample, mutations),
        ours.observe(sample, mutations),
      ]);
      assert.equal(expected["create"]?.code, 201, `the sample is invalid: ${expected["create"]?.message}`);
      const unexplained = Object.entries(expected)
        .flatMap(([request, outcome]) =>
          differences(outcome, actual[request]!).map((difference) => `${name}: ${request}: ${difference}`),
        )
        .filter((line) => !knownDifferences.some((known) => known.test(line)));
      assert.deepEqual(unexplained, []);
    });
  }
});
