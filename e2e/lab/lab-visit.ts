import assert from "node:assert/strict";
import type { Browser, Locator, Page } from "playwright-core";
import type { LabCommand } from "@meridian/console";
import { eventually } from "../../test/support/eventually.ts";
import { newPage, Visit, type VisitOptions } from "../harness/visit.ts";

/** The headings by which tests locate the page's regions. */
export interface Words {
  readonly truth: string;
  readonly copies: string;
  readonly controller: string;
  readonly log: string;
}

/** The headings of the page, in each language. */
export const words: Readonly<Record<"en" | "ja", Words>> = {
  en: {
    truth: "The truth",
    copies: "Copies (informer caches)",
    controller: "Controller",
    log: "What happened",
  },
  ja: { truth: "真実", copies: "写し", controller: "小さなコントローラー", log: "起きたこと" },
};

/** A browser session on the lab's page. */
export class LabVisit extends Visit {
  readonly words: Words;

  private constructor(page: Page, language: "en" | "ja") {
    super(page);
    this.words = words[language];
  }

  /** Opens the page in a new browser context, and waits until it has rendered. */
  static async open(browser: Browser, url: string, options: VisitOptions = {}): Promise<LabVisit> {
    const visit = new LabVisit(await newPage(browser, options), options.language === "ja-JP" ? "ja" : "en");
    await visit.page.goto(url);
    await visit.truth.waitFor();
    return visit;
  }

  get truth(): Locator {
    return this.region(this.words.truth);
  }

  get controller(): Locator {
    return this.region(this.words.controller);
  }

  get log(): Locator {
    return this.region(this.words.log);
  }

  copy(name = "copy-1"): Locator {
    return this.page.getByRole("article", { name, exact: true });
  }

  /** Sends commands directly to the server, as another user's page would. */
  async elsewhere(...commands: readonly LabCommand[]): Promise<void> {
    for (const command of commands) {
      const response = await fetch(new URL("/lab/commands", this.page.url()), {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify(command),
      });
      assert.equal(response.status, 200, await response.text());
    }
  }
}

/** The value of the named counter. */
export async function counter(within: Locator, name: string): Promise<number> {
  const entry = within.locator("dl div").filter({ has: within.page().getByText(name, { exact: true }) });
  return Number(await entry.locator("dd").innerText());
}

/** Waits until a counter has a value. */
export async function counts(within: Locator, name: string, value: number): Promise<void> {
  await eventually(`“${name}” is ${value}`, async () => assert.equal(await counter(within, name), value), {
    withinMs: 15_000,
  });
}
