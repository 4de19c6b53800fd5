import assert from "node:assert/strict";
import { cp, mkdir, mkdtemp, readFile, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { output } from "../test/support/command.ts";
import { Terminal } from "./harness/terminal.ts";

// Each way of installing Meridian, into an empty project outside the repository.

const root = path.resolve(path.dirname(fileURLToPath(import.meta.url)), "../..");
const scratch = await mkdtemp(path.join(tmpdir(), "meridian-package-"));
after(() => rm(scratch, { recursive: true }));

// npm's default, whatever the user's own configuration says.
const env = { ...process.env, npm_config_ignore_scripts: "false", npm_config_prefer_offline: "true" };
const meridian = "node_modules/.bin/meridian";
const tsc = `${root}/node_modules/.bin/tsc`;
const tscFlags = [
  ..."--strict --module nodenext --types node --typeRoots".split(" "),
  `${root}/node_modules/@types`,
];

/** What a controller's author installs beside Meridian. */
const authorsPackages = ["vitest@5.1.2", "kubernetes-types@1.30.0", "@kubernetes/client-node@2.0.3"];

async function pack(folder: string, ...args: string[]): Promise<string[]> {
  const names = await output("npm", ["pack", "--silent", `--pack-destination=${folder}`, ...args], {
    cwd: root,
    env,
    timeoutMs: 300_000,
  });
  return names
    .trim()
    .split("\n")
    .map((name) => `./${name}`);
}

/** Commits the working tree to a new repository, so that uncommitted changes are tested too. */
async function commitWorkingTree(): Promise<string> {
  const repository = path.join(scratch, "meridian.git");
  await output("git", ["init", "--bare", repository]);
  const git = [
    `--git-dir=${repository}`,
    `--work-tree=${root}`,
    "-c",
    "user.name=test",
    "-c",
    "user.email=test@example.com",
  ];
  await output("git", [...git, "add", "--all"], { cwd: root });
  await output("git", [...git, "commit", "--no-gpg-sign", "--message=test"], { cwd: root });
  return repository;
}

/** Every entry point of every workspace, such as `dns/workers`. */
const entryPoints: string[] = [];
for (const name of await readdir(path.join(root, "packages"))) {
  const manifest = await readFile(path.join(root, "packages", name, "package.json"), "utf8");
  for (const key of Object.keys((JSON.parse(manifest) as { exports: object }).exports))
    if (!key.startsWith("./internal")) entryPoints.push(name + key.slice(1));
}

const routes = [
  {
    name: "the root tarball",
    scope: "meridian",
    sources: async (folder: string) => [...(await pack(folder, "--ignore-scripts")), ...authorsPackages],
  },
  // npm builds and packs a fresh clone, so this also covers the `prepare` script.
  { name: "git", scope: "meridian", sources: async () => [`git+file://${await commitWorkingTree()}`] },
  {
    name: "the workspace tarballs",
    scope: "@meridian",
    sources: (folder: string) => pack(folder, "--workspace=packages"),
  },
];

for (const [index, { name, scope, sources }] of routes.entries()) {
  describe(`installed from ${name}`, () => {
    const folder = path.join(scratch, `project-${index}`);
    const inProject = { cwd: folder, env, timeoutMs: 600_000 };
    const start = (args: string): Terminal =>
      new Terminal({ folder, environment: env, command: `${meridian} ${args}` });

    before(async () => {
      await mkdir(folder);
      await writeFile(path.join(folder, "package.json"), JSON.stringify({ type: "module" }));
      await output("npm", ["install", "--no-audit", ...(await sources(folder))], inProject);
    });

    test("the playground starts, and the failover demo runs as it is printed", async () => {
      await using up = start("up");
      await up.read(/meridian demo failover.*\n/, 120_000);
      await output("sh", ["-c", /^.*meridian demo failover.*$/m.exec(up.output)![0]], inProject);
      assert.equal(await up.interrupt(), 0, up.output);
    });

    if (scope === "meridian")
      test("the manual is included, with the chart and the examples that it uses", async () => {
        const tracked = await output("git", ["ls-files", "docs/*.md", "deploy", "examples"], { cwd: root });
        const installed = await readdir(path.join(folder, "node_modules/meridian"), { recursive: true });
        const missing = tracked
          .trim()
          .split("\n")
          .filter((file) => !installed.includes(file));
        assert.deepEqual(missing, []);
      });

    if (name === "the root tarball")
      test("a controller is typed and tested with vitest, node:test and other libraries' types", async () => {
        await cp(path.join(root, "e2e/testdata/website-operator"), folder, { recursive: true });
        await output("sh", ["-c", `${meridian} types - < crd.yaml > website.ts`], inProject);
        const run =
          'import { websiteGetsDeployment } from "./website-case.js"; test("a", websiteGetsDeployment);';
        for (const [file, runner] of Object.entries({ "a.test.ts": "vitest", "node-test.ts": "node:test" }))
          await writeFile(path.join(folder, file), `import { test } from "${runner}"; ${run}`);
        const compile = "--target es2026 --lib esnext --skipLibCheck --outDir out".split(" ");
        await output(tsc, [...tscFlags, ...compile, "node-test.ts", "other-libraries.ts"], inProject);
        await output(
          process.execPath,
          ["node_modules/vitest/vitest.mjs", "run", "--testTimeout=60000"],
          inProject,
        );
        // Without this variable, Node would take itself for a child of this test run and skip the file.
        const alone = { ...inProject, env: { ...env, NODE_TEST_CONTEXT: undefined } };
        assert.match(await output(process.execPath, ["--test", "out/node-test.js"], alone), /pass 1\n/);
        await output(process.execPath, ["out/other-libraries.js"], inProject);
      });

    test("the lab serves its page and script", async () => {
      await using lab = start("lab --listen 127.0.0.1:0");
      await lab.read(/http:\S+\n/);
      const url = /http:\S+/.exec(lab.output)![0];
      const script = /src="([^"]+\.js)"/.exec(await (await fetch(url)).text())![1]!;
      const response = await fetch(new URL(script, url));
      assert.equal(response.status, 200, await response.text());
    });

    test("every library imports, with its types and all its exports", async () => {
      const specifiers = entryPoints.map((entry) =>
        `${scope}/${entry}`.replace(/^meridian\/meridian/, "meridian"),
      );
      const program = [
        ...specifiers.map((specifier) => `console.log(Object.keys(await import("${specifier}")).join());`),
        `import type { Authority } from "${scope}/dns";`,
        "// @ts-expect-error: would compile if a type from another library had become `any`",
        `export const random: ConstructorParameters<typeof Authority>[0]["random"] = 1;`,
      ];
      await writeFile(path.join(folder, "main.ts"), program.join("\n"));
      await output(tsc, [...tscFlags, "main.ts"], inProject);
      const expected = await Promise.all(
        entryPoints.map(async (entry) => Object.keys((await import(`@meridian/${entry}`)) as object).join()),
      );
      assert.deepEqual((await output(process.execPath, ["main.js"], inProject)).trim().split("\n"), expected);
    });
  });
}
