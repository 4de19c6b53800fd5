import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

const root = path.resolve(path.dirname(fileURLToPath(import.meta.url)), "../..");
const read = (file: string): string => readFileSync(path.join(root, file), "utf8");
const tracked = (...patterns: string[]): string[] =>
  execFileSync("git", ["ls-files", "--cached", "--others", "--exclude-standard", ...patterns], {
    cwd: root,
    encoding: "utf8",
  })
    .split("\n")
    .filter((file) => file !== "" && existsSync(path.join(root, file)));

/** Removes the code blocks from a page. */
const prose = (markdown: string): string => markdown.replaceAll(/^```[\s\S]*?^```$/gm, "");

/** The anchors that GitHub generates from a page's headings. */
const anchorsOf = (markdown: string): Set<string> =>
  new Set(
    [...prose(markdown).matchAll(/^#+ (.+)$/gm)].map(([, heading = ""]) =>
      heading
        .toLowerCase()
        .replaceAll(/[^\p{L}\p{N}\- ]/gu, "")
        .replaceAll(" ", "-"),
    ),
  );

test("every documentation link points to an existing file and heading", () => {
  const wrong: string[] = [];
  for (const page of tracked("*.md")) {
    for (const [, target = ""] of prose(read(page)).matchAll(/\]\(([^)\s]+)\)/g)) {
      if (/^[a-z]+:/.test(target)) continue;
      const [file = "", anchor] = target.split("#");
      const linked = file === "" ? page : path.posix.join(path.posix.dirname(page), file);
      if (!existsSync(path.join(root, linked))) wrong.push(`${page}: there is no ${linked}`);
      else if (anchor !== undefined && linked.endsWith(".md") && !anchorsOf(read(linked)).has(anchor))
        wrong.push(`${page}: ${linked} has no heading for #${anchor}`);
    }
  }
  assert.deepEqual(wrong, []);
});

test("every alert links to its own section of the runbook", () => {
  const rules = read("deploy/chart/files/alerts.yaml");
  const alerts = rules.match(/(?<=- alert: )\w+/g)!.map((name) => name.toLowerCase());
  assert.deepEqual(rules.match(/(?<=runbook_url: "docs\/runbook\.md#)\w+/g), alerts);
  assert.deepEqual(anchorsOf(read("docs/runbook.md")), new Set(["runbook", ...alerts]));
});

test("every API that docs/from-client-go.md names exists", () => {
  const sources = tracked(
    "packages/meridian/src/testing/*.ts",
    "packages/controller/src/*.ts",
    "packages/kube/src/*.ts",
    "packages/runtime/src/*.ts",
  )
    .filter((file) => !file.endsWith(".test.ts"))
    .map(read)
    .join("\n");
  const words = new Set(sources.match(/\w+/g));
  const wrong: string[] = [];
  let rows = 0;
  for (const line of read("docs/from-client-go.md").split("\n")) {
    const [, here = ""] = line.split(" | ");
    if (here === "" || /^-+$/.test(here)) continue;
    rows += 1;
    for (const [, code = ""] of here.matchAll(/`([^`]+)`/g)) {
      if (code.includes("/") || code.startsWith("npx ")) continue;
      for (const word of code.match(/[A-Za-z]\w+/g) ?? []) {
        if (!["return", "true", "namespace", "name"].includes(word) && !words.has(word))
          wrong.push(`${word} (in ${here.trim()})`);
      }
    }
  }
  assert.ok(rows > 60, `only ${rows} rows were found`);
  assert.deepEqual(wrong, []);
});

test("no documented or printed command can fetch npm's unrelated package named meridian", () => {
  const runners = String.raw`npx|bunx|dlx|npm\s+(?:exec|x|install|i|add)`;
  const fetching = new RegExp(
    String.raw`\b(?:${runners})(?:\s+(?!--no-install)-\S+)*\s+(?:@meridian/|meridian(?![\w/-]))`,
  );
  const wrong = tracked("*.md", "*.ts", "*.tsx", "*.js", "*.yaml", "*.txt").filter((file) =>
    fetching.test(read(file)),
  );
  assert.deepEqual(wrong, []);
});
