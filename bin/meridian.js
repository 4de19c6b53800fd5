#!/usr/bin/env node
// Checked in, so that a tarball packed before the build can say what is wrong with it.
import("../dist/package/cli/dist/main.js").catch((error) => {
  if (error.code !== "ERR_MODULE_NOT_FOUND") throw error;
  process.stderr.write(
    'meridian is not built: run "npm ci && npm run build" in a clone, before "npm pack" if you install the tarball\n',
  );
  process.exitCode = 1;
});
