import { mkdirSync, writeFileSync } from "node:fs";
import { pages } from "./pages.ts";
import { root } from "./repository.ts";

// `npm run docs:reference`: writes the pages of docs/reference.

mkdirSync(`${root}docs/reference`, { recursive: true });
for (const { file, generate } of pages) writeFileSync(root + file, await generate());
