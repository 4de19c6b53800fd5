import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { mkdir, mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { meridianMain } from "../test/support/child-server.ts";
import { output } from "../test/support/command.ts";
import { eventually } from "../test/support/eventually.ts";
import { enterNamespace } from "./harness/namespace.ts";
import { TutorialReader } from "./harness/tutorial-reader.ts";
import { tutorialSteps } from "./harness/tutorial-steps.ts";
import { withCommands } from "./harness/with-commands.ts";

// Runs the `console` blocks of every page, top to bottom. CONTRIBUTING.md describes the notation.

const root = fileURLToPath(new URL("../../", import.meta.url));
/** Installs packages, so it needs the network and has its own test. */
const tutorial = "docs/your-first-controller.md";

async function followPage(markdown: string, folder: string): Promise<void> {
  for (const name of ["bin", "deploy", "examples", "node_modules", "package.json"])
    await symlink(path.join(root, name), path.join(folder, name));
  // Pages get the bundled command. The quick start puts the workspace's command before it.
  const commands = path.join(folder, ".commands");
  await mkdir(commands);
  await writeFile(`${commands}/meridian`, `#!/bin/sh\nexec node "${meridianMain}" "$@"\n`, { mode: 0o755 });
  const environment = { PATH: `${commands}:${path.join(root, "node_modules/.bin")}:${process.env["PATH"]}` };
  await using reader = new TutorialReader({ folder, environment });
  if (/^<!-- requires: playground -->$/m.test(markdown)) {
    await reader.follow({ do: "run", terminal: "playground", command: "meridian up", shown: "" });
    const started = (): void => assert.ok(existsSync(path.join(folder, ".meridian/fleet.json")));
    await eventually("the playground starts", started, { withinMs: 90_000 });
  }
  for (const step of tutorialSteps(markdown)) await reader.follow(step);
}

if (await enterNamespace()) {
  const listed = await output("git", ["-C", root, "ls-files", "-co", "--exclude-standard", "*.md"]);
  const pages = listed
    .split("\n")
    .filter((page) => page !== "" && page !== tutorial)
    .map((page) => ({ page, markdown: readFileSync(path.join(root, page), "utf8") }))
    .filter(({ markdown }) => /^```console/m.test(markdown));

  await withCommands(["bash", "curl", "dig", "helm", "kubectl", "openssl"], {
    subject: "the manual's commands",
    define: () => {
      assert.ok(pages.some(({ page }) => page === "docs/quick-start.md"));
      for (const { page, markdown } of pages)
        test(`the commands in ${page} print what it shows`, { timeout: 300_000 }, async () => {
          const folder = await mkdtemp(path.join(tmpdir(), "manual-"));
          try {
            await followPage(markdown, folder);
          } finally {
            await rm(folder, { recursive: true, force: true });
          }
        });
    },
  });
}
