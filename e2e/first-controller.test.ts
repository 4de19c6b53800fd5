import assert from "node:assert/strict";
import { mkdir, mkdtemp, readFile, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { installed } from "../test/support/command.ts";
import { TutorialReader } from "./harness/tutorial-reader.ts";
import { shownPattern, tutorialSteps } from "./harness/tutorial-steps.ts";
import type { TutorialStep } from "./harness/tutorial-steps.ts";

// Follows docs/your-first-controller.md: writes each file, runs each command and compares its output with the page.

const root = path.resolve(path.dirname(fileURLToPath(import.meta.url)), "../..");
/** The project that the tutorial makes beside the clone. */
const project = "greeter";
const needed = ["kubectl", "curl", "bash"];
const missing: string[] = [];
for (const command of needed) if (!(await installed(command))) missing.push(command);

test(
  "the tutorial leads from an empty folder to a running controller",
  { skip: missing.length > 0 && `not installed: ${missing.join(", ")}`, timeout: 900_000 },
  async () => {
    const folder = await mkdtemp(path.join(tmpdir(), "first-controller-"));
    try {
      await mkdir(path.join(folder, "meridian"));
      await symlink(path.join(root, "packages"), path.join(folder, "meridian/packages"));
      await follow(
        tutorialSteps(await readFile(path.join(root, "docs/your-first-controller.md"), "utf8")),
        folder,
      );
    } finally {
      await rm(folder, { recursive: true, force: true });
    }
  },
);

test("documented output must match exactly, except at an ellipsis", () => {
  const pattern = shownPattern("a … c\n…\nend");
  assert.match("a b c\nx\ny\nend\n", pattern);
  assert.match("a b c  \nend\n", pattern);
  assert.doesNotMatch("a b\nend\n", pattern);
  assert.doesNotMatch("a b c\nend of it\n", pattern);
});

async function follow(steps: readonly TutorialStep[], folder: string): Promise<void> {
  const commands = steps.filter((step) => step.do === "run" && step.terminal === undefined);
  assert.ok(commands.length > 20, `only ${commands.length} commands were found`);
  await using reader = new TutorialReader({
    folder: path.join(folder, project),
    startFolder: path.join(folder, "meridian"),
  });
  for (const step of steps) {
    // This checkout stands in for the clone, and `.ci/run` builds it with the same two commands.
    const isBuildStep = step.do === "run" && /^npm (ci|run build)$/.test(step.command);
    if (!isBuildStep) await reader.follow(step);
  }
}
