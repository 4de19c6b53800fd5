import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { test } from "node:test";
import { settingDefinitions } from "@meridian/gslb";
import { documentedKeys } from "./annotations.ts";
import { documentedReasons } from "./conditions.ts";
import { errorCodeTypes } from "./error-codes.ts";
import { pages } from "./pages.ts";
import { read, root, sourcesOf } from "./repository.ts";
import { settingNotes } from "./settings.ts";

const sorted = (texts: Iterable<string>): string[] => [...new Set(texts)].toSorted();
const withoutComments = (source: string): string => source.replaceAll(/^\s*(\/\*[^]*?\*\/|\/\/.*)/gm, "");

for (const { file, generate } of pages)
  test(`${file} is up to date`, async () => {
    assert.ok(read(file) === (await generate()), `${file} is stale; run \`npm run docs:reference\``);
  });

test("docs/reference holds only generated pages", () => {
  const files = readdirSync(`${root}docs/reference`).map((name) => `docs/reference/${name}`);
  assert.deepEqual(sorted(files), sorted(pages.map(({ file }) => file)));
});

test("scripts/reference/conditions.ts and events.ts describe exactly the reasons in the code", () => {
  // GeoReady passes on the reasons of the DNS package's GeoProblem.
  const source = withoutComments(sourcesOf("gslb") + read("packages/dns/src/geo/geo-source.ts"));
  // `satisfied` uses the condition's type as its reason, and `Diverted` uses the rule of a deferral.
  const reasons = [...source.matchAll(/\b(?:reason:|reason =|satisfied\()\s*([^=,;}][^,;}]*)/g)].flatMap(
    ([, value]) => value!.match(/(?<=")[A-Z][A-Za-z]+(?=")/g) ?? [],
  );
  const deferrals = /const deferralRules = \[(.*?)\]/.exec(source)![1]!.match(/\w+/g)!;
  // `AnswersAgree` uses the cause of a difference, of which one sets no condition.
  const causes = /type DifferenceCause =([^;]*)/.exec(source)![1]!.match(/\w+/g)!;
  const differences = causes.filter((cause) => cause !== "WrongGeoTag");
  assert.deepEqual(sorted(documentedReasons), sorted([...reasons, ...deferrals, ...differences]));
});

test("scripts/reference/annotations.ts describes exactly the meridian and k8gb keys in the code and the chart", () => {
  const source = withoutComments(sourcesOf("gslb")) + read("deploy/chart/templates/deployment.yaml");
  const ownKey = /(?<=^|[" ])(?:meridian|(?:app\.)?k8gb\.(?:io|absa\.oss))\/(?!v\d)[a-z0-9-]+/g;
  assert.deepEqual(sorted(documentedKeys.join(" ").match(ownKey)!), sorted(source.match(ownKey)!));
});

test("each note in scripts/reference/settings.ts belongs to a setting", () => {
  const variables = settingDefinitions.map(({ variable }) => variable);
  assert.deepEqual(
    Object.keys(settingNotes).filter((variable) => !variables.includes(variable)),
    [],
  );
});

test("each error code has a doc comment", () => {
  const types = errorCodeTypes();
  assert.ok(types.length > 0 && types.every(({ codes }) => codes.length > 0));
  const missing = types.flatMap(({ type, codes }) =>
    codes.flatMap(({ name, meaning }) => (meaning === "" ? [`${type} ${name}`] : [])),
  );
  assert.deepEqual(missing, []);
});
