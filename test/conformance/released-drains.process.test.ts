/** Gives this version's gradual drain to the code of the previous release, as a ConfigMap and as a peer's report. */
import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";
import { build } from "rolldown";
import { drainConfigMap } from "@meridian/gslb";
import { reportRecords, withDrainAuthor, withDrainMove } from "@meridian/gslb/internal/commands";
import { commitAbsence, exportCommit, previousRelease } from "../support/image.ts";

const skip = (await commitAbsence(previousRelease)) ?? false;
const folder = await mkdtemp(join(tmpdir(), "meridian-released-drains-"));
after(() => rm(folder, { recursive: true, force: true }));

/** Compiles one module of the release. The packages that it imports are this version's. */
async function released(name: string) {
  const file = join(folder, `${name}.mjs`);
  await build({
    input: join(folder, `packages/gslb/src/fleet/${name}.ts`),
    platform: "node",
    tsconfig: false,
    plugins: [
      {
        name: "packages",
        resolveId: (id) =>
          /^[\w@]/.test(id) && !id.startsWith("node:")
            ? { id: fileURLToPath(import.meta.resolve(id)), external: "absolute" }
            : null,
      },
    ],
    output: { file },
  });
  return import(pathToFileURL(file).href);
}

test("the previous release applies a gradual drain with an author in full", { skip }, async () => {
  await exportCommit(previousRelease, folder);
  const now = Date.parse("2030-01-31T18:00:00Z");
  const authored = withDrainAuthor(drainConfigMap({ cluster: "eu" }, "k8gb"), { by: "ops", since: now });
  const object = withDrainMove(authored, { drainMs: 600_000 });
  const { localDrains } = await released("local-drains");
  const source = "ConfigMap k8gb/meridian-drain-eu";
  assert.deepEqual(localDrains([object], { geoTag: "eu", geoTags: ["eu", "us"], hasPeerKey: false, now }), [
    {
      object,
      state: "active",
      drain: { geoTag: "eu", hosts: undefined, until: undefined, source, reason: undefined },
    },
  ]);

  const { parseReport } = await released("cluster-report");
  const records = reportRecords({ drains: [{ geoTag: "eu", share: 90 }], legacyOutages: [] });
  assert.deepEqual(parseReport(records), { drains: [{ geoTag: "eu" }], outages: [] });
});
