#!/usr/bin/env node
// Check the version before importing anything, because an old Node.js would fail with an obscure error.
const nodeMajorMin = 26;
if (Number.parseInt(process.versions.node) < nodeMajorMin) {
  process.stderr.write(
    `meridian requires Node.js ${nodeMajorMin} or newer, but found ${process.versions.node}; install a newer version from https://nodejs.org\n`,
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
