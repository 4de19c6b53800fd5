import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import type { Page } from "playwright-core";

interface Finding {
  readonly id: string;
  readonly nodes: readonly {
    readonly html: string;
    readonly failureSummary?: string;
    readonly any: readonly { readonly data?: { readonly messageKey?: string } | null }[];
  }[];
}

/**
 * Contrast checks that axe cannot decide: symbols, text on the hatched background of stale items (both of its colours
 * are checked behind other text), and rows that are scrolled out of view.
 */
const needsManualReview = ["nonBmp", "bgGradient", "elmPartiallyObscured"];

const axe = await readFile(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
const rules = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"];

/** axe's violations and inconclusive results. */
export async function findings(page: Page): Promise<string[]> {
  await page.evaluate(axe);
  // axe cannot decide the contrast of a dialog's text if its lines cover different parts of the page, which is inert anyway.
  await page.evaluate('document.body.style.visibility = document.querySelector(":modal") ? "hidden" : ""');
  const found = await page.evaluate<{
    readonly violations: readonly Finding[];
    readonly incomplete: readonly Finding[];
  }>(`axe.run(document, { runOnly: ${JSON.stringify(rules)} })`);
  await page.evaluate('document.body.style.visibility = ""');
  return [...found.violations, ...found.incomplete].flatMap(({ id, nodes }) =>
    nodes
      .filter(({ any }) => !any.every(({ data }) => needsManualReview.includes(data?.messageKey ?? "")))
      .map(({ failureSummary, html }) => `${id}: ${html}\n${failureSummary ?? ""}`),
  );
}
