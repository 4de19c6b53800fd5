import type { Command, CommandResult, LocalSystem } from "@meridian/runtime";

/** A `LocalSystem` with in-memory files and fake commands. */
export interface FakeSystem extends LocalSystem {
  readonly files: Map<string, string>;
  readonly ran: Command[];
  /** The number of reads per path. */
  readonly reads: Map<string, number>;
}

export interface FakeSystemOptions {
  readonly files?: Readonly<Record<string, string>>;
  readonly environment?: LocalSystem["environment"];
  /** Fakes a command. A string result is its stdout, and a rejection is a failure to spawn it. */
  readonly run?: (command: Command, count: number) => Promise<string | Partial<CommandResult>>;
}

export function fakeSystem(options: FakeSystemOptions = {}): FakeSystem {
  const files = new Map(Object.entries(options.files ?? {}));
  const ran: Command[] = [];
  const reads = new Map<string, number>();
  return {
    files,
    ran,
    reads,
    environment: options.environment ?? {},
    homeFolder: "/home/ada",
    pathListSeparator: ":",
    async readFile(path) {
      reads.set(path, (reads.get(path) ?? 0) + 1);
      const content = files.get(path);
      if (content === undefined) throw missing(path);
      return new TextEncoder().encode(content);
    },
    async replaceFile(path, content) {
      if (!files.has(path)) throw missing(path);
      files.set(path, new TextDecoder().decode(content));
    },
    async createFile(path) {
      if (files.has(path)) return false;
      files.set(path, "");
      return true;
    },
    async removeFile(path) {
      files.delete(path);
    },
    async runCommand(command) {
      ran.push(command);
      if (options.run === undefined) throw missing(command.file);
      const result = await options.run(command, ran.length - 1);
      return {
        exitCode: 0,
        stderr: "",
        stdout: "",
        ...(typeof result === "string" ? { stdout: result } : result),
      };
    },
  };
}

/** An ENOENT error. */
export function missing(path: string): Error {
  return Object.assign(new Error(`ENOENT: no such file or directory, '${path}'`), { code: "ENOENT" });
}
