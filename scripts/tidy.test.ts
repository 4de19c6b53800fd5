import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, readdirSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

const root = path.resolve(path.dirname(fileURLToPath(import.meta.url)), "../..");
const read = (file: string): string => readFileSync(path.join(root, file), "utf8");
const packages = readdirSync(path.join(root, "packages"));

/** All tracked files, and untracked files that are not ignored. */
const tracked = execFileSync("git", ["ls-files", "--cached", "--others", "--exclude-standard"], {
  cwd: root,
  encoding: "utf8",
})
  .split("\n")
  .filter((file) => file !== "" && existsSync(path.join(root, file)));
const sources = tracked.filter((file) => /\.tsx?$/.test(file));

/** What each package may import: lower levels only (ARCHITECTURE.md, "Packages"). */
const levels: Record<string, readonly string[]> = {
  runtime: [],
  kube: ["runtime"],
  dns: ["runtime"],
  apiserver: ["kube", "runtime"],
  controller: ["kube", "runtime"],
  gslb: ["controller", "dns", "kube", "runtime"],
  web: ["runtime"],
  lab: ["web", "controller", "kube", "runtime"],
  console: ["lab", "web", "gslb", "runtime"],
  meridian: ["console", "gslb", "apiserver", "controller", "dns", "kube", "runtime"],
};

const importsOf = (file: string): string[] =>
  [
    ...read(file).matchAll(
      /^\s*(?:(?:import|export)\b[^;"'`]*?\bfrom|import)\s+"([^"]+)"|\bimport\("([^"]+)"\)/gm,
    ),
  ].map((match) => (match[1] ?? match[2])!);

test("each package imports only packages of a lower level, and declares them", () => {
  const wrong: string[] = [];
  for (const name of packages) {
    const allowed = levels[name];
    assert.ok(allowed !== undefined, `packages/${name} is not in the table of levels`);
    const manifest = JSON.parse(read(`packages/${name}/package.json`)) as Record<
      string,
      Record<string, string> | undefined
    >;
    const declared = new Set([
      ...Object.keys(manifest["dependencies"] ?? {}),
      ...Object.keys(manifest["devDependencies"] ?? {}),
    ]);
    for (const file of sources.filter((source) => source.startsWith(`packages/${name}/`))) {
      const isTest = file.endsWith(".test.ts");
      for (const target of importsOf(file)) {
        if (target.startsWith("node:") || target.startsWith(".")) continue;
        const bare = target.startsWith("@") ? target.split("/").slice(0, 2).join("/") : target.split("/")[0]!;
        if (isTest && bare === "fast-check") continue;
        if (!declared.has(bare))
          wrong.push(`${file} imports ${bare}, which packages/${name}/package.json does not declare`);
        const own = /^@meridian\/(.+)$/.exec(bare)?.[1];
        if (own !== undefined && !allowed.includes(own))
          wrong.push(`${file} imports @meridian/${own}, a level too high`);
      }
    }
  }
  assert.deepEqual(wrong, []);
});

/** The folders of each layered package. A folder may import only from earlier ones, even for types. */
const layers = {
  dns: [
    "name",
    "message",
    "geo",
    "zone",
    "tsig",
    "client",
    "dnssec",
    "server",
    "transfer",
    "update",
    "workers",
    "service",
  ],
  apiserver: [
    "json",
    "storage",
    "resource",
    "access",
    "objects",
    "http",
    "decoding",
    "context",
    "apply",
    "admission",
    "verbs",
    "auth",
    "service-allocation",
    "pods",
    "background",
    "discovery",
    "crd",
    "openapi",
    "server",
  ],
  gslb: [
    "resources",
    "tasks",
    "text",
    "names",
    "policy",
    "protocol",
    "decide",
    "config",
    "state",
    "references",
    "cache",
    "snapshot",
    "geoip",
    "keys",
    "checks",
    "peers",
    "outside",
    "publish",
    "witness",
    "budget",
    "status",
    "delegation",
    "ingresses",
    "migration",
    "replicas",
    "reports",
    "standing",
    "fleet",
    "reconcile",
    "grace",
    "history",
    "acme",
    "agreement",
    "observability",
    "operator",
  ],
};

for (const [name, folders] of Object.entries(layers))
  test(`each folder of packages/${name} imports only lower layers`, () => {
    const pattern = new RegExp(`^packages/${name}/src/([^/]+)/`);
    const folderOf = (file: string): string | undefined => pattern.exec(file)?.[1];
    const rankOf = (file: string): number => folders.indexOf(folderOf(file) ?? "");
    const wrong: string[] = [];
    for (const file of sources) {
      const folder = folderOf(file);
      if (folder === undefined || folder === "testdata" || file.endsWith(".test.ts")) continue;
      if (!folders.includes(folder)) wrong.push(`${file} is in a folder that has no place in the order`);
      for (const target of importsOf(file).filter((each) => each.startsWith("."))) {
        const imported = path.posix.join(path.posix.dirname(file), target);
        if (rankOf(imported) > rankOf(file)) wrong.push(`${file} imports ${imported}`);
      }
    }
    assert.deepEqual(wrong, []);
  });

test("the operator does not import the diagnosis, which only the package's entry point exports", () => {
  const wrong = sources.filter(
    (file) =>
      /^packages\/gslb\/src\/(?!index\.ts$)/.test(file) &&
      importsOf(file).some((target) => target.includes("/diagnosis/")),
  );
  assert.deepEqual(wrong, []);
});

/** The test folders that each top-level folder may import besides itself. */
const testImports: Record<string, readonly string[]> = {
  packages: [],
  scripts: ["test/support/"],
  "test/support": [],
  test: [],
  e2e: ["test/support/"],
  // The failover benchmark runs on the simulator.
  bench: ["test/support/", "test/simulation/"],
};

test("test/, e2e/, bench/ and scripts/ share code only through test/support", () => {
  const wrong: string[] = [];
  for (const file of sources) {
    const home = Object.keys(testImports).find((folder) => file.startsWith(`${folder}/`)) ?? "";
    const allowed = [`${home}/`, ...(testImports[home] ?? [])];
    for (const target of importsOf(file).filter((each) => each.startsWith("."))) {
      const imported = path.posix.join(path.posix.dirname(file), target);
      if (/^(?:test|e2e|bench)\//.test(imported) && !allowed.some((folder) => imported.startsWith(folder)))
        wrong.push(`${file} imports ${imported}`);
    }
  }
  assert.deepEqual(wrong, []);
});

test("the DNS package's other entry points do not load the DNS service", () => {
  const wrong = sources.filter(
    (file) =>
      /^packages\/dns\/src\/(?!service\/)/.test(file) &&
      importsOf(file).some((target) => /^\.\.?\/(?:.*\/)?service\//.test(target)),
  );
  assert.deepEqual(wrong, []);
});

/** The modules outside its folder that each package's page may import. They hold no server code. */
const pageImports: Record<string, readonly string[]> = {
  web: [],
  lab: ["packages/lab/src/lab-state.ts", "packages/lab/src/lab-commands.ts", "@meridian/web/internal/page"],
  console: [
    "packages/console/src/console-protocol.ts",
    "@meridian/gslb/diagnosis",
    "@meridian/gslb/internal",
    "@meridian/web/internal/page",
  ],
};

for (const [name, agreed] of Object.entries(pageImports))
  test(`the page of packages/${name} imports no server code: only its own files, its libraries and the shared protocol`, () => {
    const libraries = /^(?:react|react-dom\/client|d3-shape|@tanstack\/react-(?:table|virtual))$/;
    const page = `packages/${name}/src/page/`;
    const wrong: string[] = [];
    for (const file of sources.filter((source) => source.startsWith(`packages/${name}/src/`))) {
      const inPage = file.startsWith(page);
      if (!inPage && !agreed.includes(file)) continue;
      for (const target of importsOf(file)) {
        const imported = target.startsWith(".") ? path.posix.join(path.posix.dirname(file), target) : target;
        const fits =
          agreed.includes(imported) ||
          (inPage && (imported.startsWith(page) || libraries.test(imported))) ||
          (inPage && file.endsWith(".test.ts") && imported.startsWith("node:"));
        if (!fits) wrong.push(`${file} imports ${target}`);
      }
    }
    const server = sources.filter(
      (file) =>
        file.startsWith(`packages/${name}/src/`) &&
        !file.startsWith(page) &&
        importsOf(file).some((target) => /^\.\.?\/(?:.*\/)?page\//.test(target)),
    );
    assert.deepEqual([...wrong, ...server], []);
  });

test("only the command, the DNS worker threads and the DNS service import the Node.js runtime", () => {
  const wrong = sources.filter(
    (file) =>
      /^packages\/(?!runtime\/|meridian\/|dns\/src\/(?:workers|service)\/)/.test(file) &&
      !/\.test\.ts$|\/testdata\//.test(file) &&
      importsOf(file).some((target) => target === "@meridian/runtime/node"),
  );
  assert.deepEqual(wrong, []);
});

test("file names are kebab-case and not generic", () => {
  const banned =
    /(^|\/)(utils?|helpers?|common|types|misc|shared|models?|services|interfaces|managers?)(\.ts|\/)/;
  const wrong = sources.filter((file) => !/^[a-z0-9./-]+$/.test(file) || banned.test(file));
  assert.deepEqual(wrong, []);
});

test("no source contains work markers or debug code", () => {
  const leftovers = new RegExp(
    ["TO" + "DO", "FIX" + "ME", "XX" + "X", "@ts-" + "ignore", "console\\.debug"]
      .map((w) => `\\b${w}\\b`)
      .join("|"),
  );
  const wrong = sources.filter((file) => leftovers.test(read(file)));
  assert.deepEqual(wrong, []);
});

test("no test is focused", () => {
  const wrong = sources.filter(
    (file) => file.endsWith(".test.ts") && /\b(?:test|it|describe)\.only\b|\{ *only: *true/.test(read(file)),
  );
  assert.deepEqual(wrong, []);
});

test("a lint suppression gives its reason", () => {
  const wrong: string[] = [];
  for (const file of sources) {
    for (const line of read(file).split("\n")) {
      if (/^\s*\/\/ oxlint-disable/.test(line) && !/ -- .{10,}/.test(line))
        wrong.push(`${file}: ${line.trim()}`);
    }
  }
  assert.deepEqual(wrong, []);
});

test("each package has a README with an example and links to the manual", () => {
  for (const name of packages)
    assert.match(read(`packages/${name}/README.md`), /^## Example$[\s\S]+^## Documentation$/m, name);
});

test("each dependency is explained in docs/dependencies.md, with an exact version", () => {
  const page = read("docs/dependencies.md");
  const wrong: string[] = [];
  const manifests = packages.map((name) => `packages/${name}/package.json`);
  for (const manifestFile of ["package.json", "scripts/api-reference/package.json", ...manifests]) {
    const manifest = JSON.parse(read(manifestFile)) as Record<string, Record<string, string> | undefined>;
    for (const [name, version] of Object.entries({
      ...manifest["dependencies"],
      ...manifest["devDependencies"],
    })) {
      if (name.startsWith("@meridian/")) continue;
      if (!/^\d/.test(version)) wrong.push(`${manifestFile}: ${name} ${version} is not an exact version`);
      if (!page.includes(`\`${name}\``)) wrong.push(`${name} is not in docs/dependencies.md`);
    }
  }
  assert.deepEqual(wrong, []);
});

test("the lockfile names no registry host", () => {
  assert.doesNotMatch(read("package-lock.json"), /"resolved": "http/);
});

test("the root package has the version and the dependencies of the workspaces that it ships", () => {
  const manifestOf = (folder: string) =>
    JSON.parse(read(`${folder}/package.json`)) as { version: string; dependencies: Record<string, string> };
  const requirements = (folder: string): string[] => {
    const { version, dependencies } = manifestOf(folder);
    const external = Object.entries(dependencies).filter(([name]) => !name.startsWith("@meridian/"));
    return [version, ...external.map((entry) => entry.join("@"))];
  };
  assert.deepEqual(
    new Set(requirements(".")),
    new Set(packages.flatMap((name) => requirements(`packages/${name}`))),
  );
});
