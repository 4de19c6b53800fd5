import assert from "node:assert/strict";
import { mkdir, writeFile } from "node:fs/promises";
import path from "node:path";
import { eventually } from "../../test/support/eventually.ts";
import { Terminal } from "./terminal.ts";
import { shownPattern, type TutorialStep } from "./tutorial-steps.ts";

/** Read-only commands. A person would repeat one until a change has arrived, so the reader does too. */
const repeatable =
  /^(?:for .*; do )?(?:dig|query|delv|curl|kubectl .*\b(?:get|describe|events)|meridian (?:explain|status|history|hosts|plan))\b/;

/** Follows the steps of a documentation page in real shells, and compares their output with the page's. */
export class TutorialReader implements AsyncDisposable {
  readonly #folder: string;
  readonly #environment: NodeJS.ProcessEnv;
  readonly #main: Terminal;
  readonly #named = new Map<string, Terminal>();

  /**
   * @param options.folder where files are written and long-running commands start
   * @param options.startFolder where the main terminal starts, if that is elsewhere
   * @param options.environment variables to add
   */
  constructor(options: {
    readonly folder: string;
    readonly startFolder?: string;
    readonly environment?: NodeJS.ProcessEnv;
  }) {
    this.#folder = options.folder;
    this.#environment = { ...cleanEnvironment(), ...options.environment };
    this.#main = new Terminal({
      folder: options.startFolder ?? options.folder,
      environment: this.#environment,
    });
  }

  async follow(step: TutorialStep): Promise<void> {
    if (step.do === "write") {
      const file = path.join(this.#folder, step.file);
      await mkdir(path.dirname(file), { recursive: true });
      await writeFile(file, step.text);
    } else if (step.terminal !== undefined) {
      await this.#inNamedTerminal(step.terminal, step);
    } else {
      assert.equal(step.do, "run", `output without a command: ${step.shown}`);
      const check = (): Promise<void> => this.#run(step.command, step.shown);
      await (repeatable.test(step.command) ? eventually(step.command, check, { everyMs: 300 }) : check());
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    // Interrupt first, so that a server stops its own children and frees its ports.
    for (const terminal of this.#named.values()) await terminal.interrupt();
    await this.#main[Symbol.asyncDispose]();
  }

  async #run(command: string, shown: string): Promise<void> {
    const { code, output } = await this.#main.run(command);
    const message = `$ ${command}\n${output}`;
    assert.equal(code, 0, message);
    if (shown !== "")
      assert.match(output, new RegExp(`${shownPattern(shown).source}\\s*$(?![\\s\\S])`), message);
  }

  async #inNamedTerminal(name: string, step: Exclude<TutorialStep, { readonly do: "write" }>): Promise<void> {
    const { command, shown } = step;
    if (step.do === "run")
      this.#named.set(name, new Terminal({ folder: this.#folder, environment: this.#environment, command }));
    const terminal = this.#named.get(name);
    assert.ok(terminal !== undefined, `nothing runs in terminal ${name}`);
    if (step.do === "interrupt") {
      assert.equal(await terminal.interrupt(), 0, terminal.output);
      this.#named.delete(name);
    }
    if (shown !== "") await terminal.read(shownPattern(shown));
  }
}

/** The environment without what the test runner and npm have added. */
function cleanEnvironment(): NodeJS.ProcessEnv {
  const added =
    /^(KUBECONFIG|NODE_TEST_CONTEXT|NODE_OPTIONS|CI|TEST_\w+|npm_(?!config_registry)\w+|INIT_CWD)$/;
  const kept = Object.entries(process.env).filter(([name]) => !added.test(name));
  return { ...Object.fromEntries(kept), npm_config_prefer_offline: "true" };
}
