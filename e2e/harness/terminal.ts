import { spawn, type ChildProcessWithoutNullStreams } from "node:child_process";

/** A bash shell whose output is captured, for tests that follow documented commands. */
export class Terminal implements AsyncDisposable {
  readonly #shell: ChildProcessWithoutNullStreams;
  readonly #closed: Promise<number | null>;
  #output = "";
  #readUpTo = 0;

  /** Opens a shell for `run`, or starts `command` as a long-running process. */
  constructor(options: {
    readonly folder: string;
    readonly environment: NodeJS.ProcessEnv;
    readonly command?: string;
  }) {
    const { folder, environment, command } = options;
    const args = command === undefined ? ["-s"] : ["-c", command];
    // Use a separate process group, as a terminal does, so that Ctrl-C reaches every child.
    this.#shell = spawn("bash", args, { cwd: folder, env: environment, detached: true });
    this.#closed = new Promise((resolve) => this.#shell.once("close", resolve));
    for (const stream of [this.#shell.stdout, this.#shell.stderr])
      stream.on("data", (chunk: Buffer) => (this.#output += chunk.toString()));
    this.#shell.stdin.on("error", () => undefined); // the shell may have ended
  }

  /** All output so far. */
  get output(): string {
    return this.#output;
  }

  /** Runs a command and returns its exit code and output. @throws Error if it does not end in time */
  async run(command: string, withinMs = 300_000): Promise<{ code: number; output: string }> {
    const mark = `ended-${this.#output.length}`;
    // The braces keep the command from reading the shell's own input, and order its stderr before the mark.
    this.#shell.stdin.write(`{ ${command}\n} </dev/null 2>&1\necho "${mark} $?"\n`);
    const end = await this.#until(new RegExp(`${mark} (\\d+)\\n`), withinMs);
    const output = this.#output.slice(this.#readUpTo, end.index);
    this.#readUpTo = end.index + end[0].length;
    return { code: Number(end[1]), output: output.replace(/(?<=[^\n])$/, "\n") };
  }

  /** Waits for unread output that matches the pattern. Throws on timeout. */
  async read(pattern: RegExp, withinMs = 60_000): Promise<void> {
    const found = await this.#until(pattern, withinMs);
    this.#readUpTo = found.index + found[0].length;
  }

  /** Sends SIGINT, waits for the process to exit, and returns its exit code. */
  async interrupt(withinMs = 20_000): Promise<number | null> {
    this.#signal("SIGINT");
    const timer = setTimeout(() => this.#signal("SIGKILL"), withinMs);
    const code = await this.#closed;
    clearTimeout(timer);
    return code;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#signal("SIGKILL");
    await this.#closed;
  }

  #signal(signal: NodeJS.Signals): void {
    if (this.#shell.pid === undefined) return;
    try {
      process.kill(-this.#shell.pid, signal);
    } catch {
      // The process group has already exited.
    }
  }

  async #until(pattern: RegExp, withinMs: number): Promise<RegExpExecArray> {
    const endsAt = Date.now() + withinMs;
    for (;;) {
      const found = pattern.exec(this.#output.slice(this.#readUpTo));
      if (found !== null) {
        found.index += this.#readUpTo;
        return found;
      }
      if (Date.now() > endsAt || this.#shell.exitCode !== null || this.#shell.signalCode !== null)
        throw new Error(`no output matched ${pattern}:\n${this.#output.slice(this.#readUpTo)}`);
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }
}
