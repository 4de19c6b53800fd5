import assert from "node:assert/strict";
import { test } from "node:test";
import { read, root } from "../reference/repository.ts";
import { publicExports, reportFile } from "./public-exports.ts";
import { outdatedFiles, version } from "./versioned-files.ts";

test("the packages, the chart and the documented image tags have the version of package.json", () => {
  assert.deepEqual([...outdatedFiles(version).keys()], [], "run `npm run version`");
});

test("a new version reaches each kind of file", () => {
  const files = outdatedFiles("9.0.0-rc.1");
  assert.match(files.get("deploy/chart/Chart.yaml")!, /^version: 9\.0\.0-rc\.1\nappVersion: 9\.0\.0-rc\.1$/m);
  assert.match(files.get("packages/dns/package.json")!, /"@meridian\/runtime": "9\.0\.0-rc\.1"/);
  assert.match(files.get("docs/packaging.md")!, /meridian:9\.0\.0-rc\.1 [^]*meridian-9\.0\.0-rc\.1\.tgz/);
});

test("the changelog starts with this version and the actions that it requires", () => {
  const [first, second] = read("CHANGELOG.md").match(/^##+ .*/gm)!;
  assert.deepEqual([first, second], [`## ${version}`, "### Action required"]);
});

test("the public exports are those in the report", () => {
  const reported = read(reportFile).split(/\r?\n/).filter(Boolean);
  const actual = publicExports(root);
  const removed = reported.filter((line) => !actual.includes(line));
  const added = actual.filter((line) => !reported.includes(line));
  assert.equal(
    removed.length,
    0,
    `restore these exports, and deprecate them instead:\n${removed.join("\n")}`,
  );
  assert.equal(
    added.length,
    0,
    `move these to /internal, or run \`npm run api:report\`:\n${added.join("\n")}`,
  );
});
