import { writeFileSync } from "node:fs";
import { root } from "../reference/repository.ts";
import { outdatedFiles, version } from "./versioned-files.ts";

// Run by `npm version`, once that has changed the root package.json.

for (const [file, text] of outdatedFiles(version)) writeFileSync(root + file, text);
