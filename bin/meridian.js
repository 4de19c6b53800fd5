#!/usr/bin/env node
import { existsSync } from "node:fs";

// A clone runs the workspace's command, which sees edits to the examples and needs only `tsc -b`. The package runs the bundle.
const workspace = new URL("../packages/meridian/dist/main.js", import.meta.url);

import(existsSync(workspace) ? workspace.href : "../dist/package/cli/dist/main.js").catch((error) => {
  if (error.code !== "ERR_MODULE_NOT_FOUND") throw error;
  process.stderr.write(
    'meridian is not built: run "npm run build" in the checkout. If npm has ignore-scripts set, also run it before "npm pack"\n',
  );
  process.exitCode = 1;
});
