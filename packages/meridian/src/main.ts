#!/usr/bin/env node
// Check the version before importing anything, because an old Node.js would fail with an obscure error.
const floor = [20, 19];
const [major = 0, minor = 0] = process.versions.node.split(".").map(Number);
const tooOld = major < (floor[0] ?? 0) || (major === floor[0] && minor < (floor[1] ?? 0));
if (tooOld) {
  process.stderr.write(
    `meridian requires Node.js ${floor.join(".")} or newer, but found ${process.versions.node}; install a newer version from https://nodejs.org\n`,
  );
  process.exitCode = 1;
} else {
  // PID 1 has no default signal actions: a container stopped before its command listens would run until SIGKILL.
  if (process.pid === 1) {
    for (const signal of ["SIGINT", "SIGTERM"])
      process.on(signal, () => {
        if (process.listenerCount(signal) === 1) process.exit();
      });
  }
  const load = async (): Promise<typeof import("./cli/run-command.ts")> => {
    if (["--help", "-h", "help", ""].includes(process.argv.slice(2).join(" ")))
      return import("./cli/print-overview.ts");
    if (process.argv[2] === "operator") (await import("./operator/heap-tuning.ts")).restartWithStartupFlags();
    return import("./cli/run-command.ts");
  };
  load().then(
    ({ runCommand }) => runCommand(process.argv.slice(2)),
    (error: unknown) => {
      process.stderr.write(
        `meridian failed to load; run "npm ci" and "npm run build" again: ${String(error)}\n`,
      );
      process.exitCode = 1;
    },
  );
}
export {};
