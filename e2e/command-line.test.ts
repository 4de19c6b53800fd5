import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { eventually } from "../test/support/eventually.ts";
import { Fleet } from "../test/support/fleet.ts";
import { enterNamespace } from "./harness/namespace.ts";
import { withCommands } from "./harness/with-commands.ts";

// Tests the commands as they are used from shells, terminals and kubectl.

const launcher = fileURLToPath(new URL("../../bin/meridian.js", import.meta.url));
let fleet: Fleet;
let home: string;
let environment: NodeJS.ProcessEnv;

function start(script: string) {
  const child = spawn("bash", ["-c", script], {
    env: environment,
    cwd: home,
    stdio: ["ignore", "pipe", "pipe"],
  });
  const result = { stdout: "", stderr: "", child, ended: once(child, "close") };
  child.stdout.on("data", (chunk) => (result.stdout += chunk));
  child.stderr.on("data", (chunk) => (result.stderr += chunk));
  return result;
}

async function shell(script: string): Promise<{ code: number; stdout: string; stderr: string }> {
  const running = start(script);
  const [code] = await running.ended;
  return { code, stdout: running.stdout, stderr: running.stderr };
}

/** Runs a command on a pseudo-terminal that is 60 columns wide. */
const onTerminal = (command: string, typed = "") =>
  shell(`printf '${typed}' | TERM=xterm script -qec 'stty cols 60; ${command}' /dev/null`);

const json = async (script: string) => JSON.parse((await shell(`${script} -o json`)).stdout);

if (await enterNamespace())
  await withCommands(["bash", "zsh", "fish", "kubectl", "script"], {
    subject: "Command line",
    define() {
      before(async () => {
        fleet = await Fleet.start({ args: ["--clusters", "2"] });
        home = await mkdtemp(join(tmpdir(), "meridian-commands-"));
        for (const name of ["meridian", "kubectl-meridian"]) await symlink(launcher, join(home, name));
        const files = await Promise.all(
          ["eu", "us"].map(async (name) => (await fleet.cluster(name)).kubeconfig),
        );
        const { NO_COLOR: _colour, MERIDIAN_FLEET: _fleet, ...inherited } = process.env;
        environment = {
          ...inherited,
          HOME: home,
          XDG_CONFIG_HOME: join(home, "config"),
          KUBECONFIG: files.join(":"),
          PATH: `${home}:${process.env["PATH"]}`,
        };
        const saved = await shell(
          "meridian fleet save prod $(kubectl config get-contexts -o name | sed 's/^/--context=/')",
        );
        assert.equal(saved.code, 0, saved.stderr);
      });
      after(async () => {
        await fleet.stop();
        await rm(home, { recursive: true });
      });

      test("a saved fleet is used only on request, and is named in the output", async () => {
        for (const script of ["meridian status --fleet prod", "MERIDIAN_FLEET=prod meridian status"])
          assert.match((await shell(script)).stdout, /^Fleet prod: .*\n2 clusters serve/);
        assert.equal((await json("meridian status --fleet prod")).clusters.length, 2);
        assert.match((await shell("meridian status")).stderr, /playground/);
        const unknown = await shell("MERIDIAN_FLEET=prd meridian drain eu");
        assert.deepEqual(
          [unknown.code, /MERIDIAN_FLEET "prd".*\nDid you mean "prod"/.test(unknown.stderr)],
          [2, true],
        );
      });

      test("kubectl meridian uses the current context and -n", async () => {
        assert.equal((await json("kubectl meridian hosts -n demo")).hosts.length, 3);
        assert.equal((await json("kubectl meridian hosts -n other")).hosts.length, 0);
        assert.match((await shell("kubectl meridian status -n k8gb")).stdout, /cluster\/eu +reachable/);
      });

      test("bash, zsh and fish complete commands, options and fleets", async () => {
        const cases = [
          ["sta", ["start", "status"]],
          ["dns ch", ["check"]],
          ["drain eu --st", ["--strict"]],
          ["status --fleet p", ["prod"]],
        ] as const;
        for (const [typed, expected] of cases) {
          const words = `meridian ${typed}`;
          await writeFile(
            join(home, "zsh-test"),
            `autoload compinit; compinit -u -D; source <(meridian completion zsh)
          compadd() { shift; print -l -- \${(M)@:#\${words[-1]}*} }
          words=(${words}); CURRENT=$#words; $_comps[meridian]`,
          );
          const scripts = [
            `source <(meridian completion bash); COMP_WORDS=(${words}); COMP_CWORD=$((\${#COMP_WORDS[@]} - 1)); _meridian; printf '%s\\n' "\${COMPREPLY[@]}"`,
            "zsh -f zsh-test",
            `fish --no-config -c 'meridian completion fish | source; complete -C "${words}"' | cut -f1`,
          ];
          for (const script of scripts) {
            const { stdout, stderr } = await shell(script);
            assert.deepEqual(stdout.trim().split("\n").sort(), expected, `${script}: ${stderr}`);
          }
        }
      });

      test("status --watch and history --follow print a change, and stop on SIGTERM", async () => {
        const running = ["status --watch", "history --follow"].map((command) =>
          start(`exec meridian ${command} --fleet prod`),
        );
        try {
          await eventually("both have started", () =>
            assert.ok(running.every(({ stdout }) => /hosts?\b/.test(stdout))),
          );
          const drained = await json("meridian drain eu --fleet prod --strict");
          assert.deepEqual([drained.done, drained.preview.moves.length > 0], [true, true]);
          await eventually("both print the drain", () =>
            assert.ok(running.every(({ stdout }) => /eu (is|was) drained/.test(stdout))),
          );
        } finally {
          for (const { child } of running) child.kill();
        }
        for (const { ended } of running) assert.equal((await ended)[0], 0);
      });

      test("draining the last cluster needs a yes on a terminal, and only warns in a script", async () => {
        const drains = async () => (await json("meridian status --fleet prod")).drains.length;
        await eventually("us follows the drain", async () =>
          assert.equal((await shell("meridian drain us --fleet prod --strict --dry-run")).code, 1),
        );
        const refused = await onTerminal("meridian drain us --fleet prod", "\\n");
        assert.match(refused.stdout, /Drain us anyway\? \[y\/N\]/);
        assert.deepEqual([refused.code, await drains()], [1, 1]);
        assert.equal((await onTerminal("meridian drain us --fleet prod", "y\\n")).code, 0);
        const script = await shell("meridian drain us --fleet prod");
        assert.deepEqual(
          [script.code, script.stderr.startsWith("warning: a drained cluster would keep")],
          [0, true],
        );
        await eventually("both drains are in force", async () => assert.equal(await drains(), 2));
      });

      test("a terminal gets wrapped text, in colour unless NO_COLOR is set", async () => {
        const coloured = await onTerminal("meridian status --fleet prod");
        assert.ok(coloured.stdout.includes("\u001b[33mwarning:"), coloured.stdout);
        const { stdout } = await onTerminal("NO_COLOR=1 meridian status --fleet prod");
        assert.ok(!stdout.includes("\u001b"));
        const fixes = stdout.split("\r\n").filter((line) => /^(warning:|  fix:)/.test(line));
        assert.ok(fixes.length > 0 && fixes.every((line) => line.length <= 60), stdout);
        assert.ok(
          JSON.parse((await onTerminal("meridian status --fleet prod -o json 2>/dev/null")).stdout).summary,
        );
      });
    },
  });
