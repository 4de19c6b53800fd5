import { writeFileSync } from "node:fs";
import { read, root } from "../reference/repository.ts";
import { publicExports, reportFile } from "./public-exports.ts";

// Adds new exports to the report. It removes nothing, so that it cannot hide a breaking change.

const lines = new Set([...read(reportFile).split(/\r?\n/).filter(Boolean), ...publicExports(root)]);
writeFileSync(root + reportFile, `${[...lines].toSorted().join("\n")}\n`);
