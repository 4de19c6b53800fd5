import assert from "node:assert/strict";
import type { Browser, BrowserContext, Locator, Page } from "playwright-core";
import type { LabCommand } from "@meridian/console";
import { eventually } from "../harness/eventually.ts";

/** Browser settings. The defaults are English, the light theme and a wide viewport. */
export interface VisitOptions {
  readonly language?: "en-GB" | "ja-JP" | "de-DE";
  readonly theme?: "light" | "dark";
  readonly width?: number;
  readonly height?: number;
  readonly reducedMotion?: "reduce";
}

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

/** A browser session on the lab's page that records requests and errors. */
export class LabVisit implements AsyncDisposable {
  readonly page: Page;
  readonly words: Words;
  /** Console warnings and errors, uncaught exceptions and Content Security Policy violations. */
  readonly problems: string[] = [];
  /** The URL of every request. */
  readonly requests: string[] = [];
  readonly #context: BrowserContext;

  private constructor(context: BrowserContext, page: Page, language: "en" | "ja") {
    this.#context = context;
    this.page = page;
    this.words = words[language];
    page.on("request", (request) => this.requests.push(request.url()));
    page.on("console", (message) => {
      if (message.type() === "error" || message.type() === "warning") this.problems.push(message.text());
    });
    page.on("pageerror", (error) => this.problems.push(String(error)));
  }

  /** Opens the page in a new browser context, and waits until it has rendered. */
  static async open(browser: Browser, url: string, options: VisitOptions = {}): Promise<LabVisit> {
    const { height = 900, language = "en-GB", reducedMotion, theme = "light", width = 1440 } = options;
    const context = await browser.newContext({
      locale: language,
      colorScheme: theme,
      viewport: { width, height },
      reducedMotion: reducedMotion ?? null,
    });
    const page = await context.newPage();
    const visit = new LabVisit(context, page, language === "ja-JP" ? "ja" : "en");
    await page.addInitScript(
      `addEventListener("securitypolicyviolation", (event) =>
         console.error("policy: " + event.violatedDirective + " " + event.blockedURI + " " + event.sample));`,
    );
    await page.goto(url);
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

  region(name: string): Locator {
    return this.page.getByRole("region", { name, exact: true });
  }

  copy(name = "copy-1"): Locator {
    return this.page.getByRole("article", { name, exact: true });
  }

  /** Clicks the button with exactly this name. */
  async press(name: string, within: Locator | Page = this.page): Promise<void> {
    await within.getByRole("button", { name, exact: true }).click();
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

  /** Fails if the page made a cross-origin request or recorded an error. */
  assertNoErrors(): void {
    const { origin } = new URL(this.page.url());
    assert.deepEqual(
      this.requests.filter((url) => new URL(url).origin !== origin),
      [],
    );
    assert.deepEqual(this.problems, []);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#context.close();
  }
}

/** Waits until an element's visible text, with whitespace collapsed, contains the string or matches the pattern. */
export async function reads(locator: Locator, pattern: RegExp | string): Promise<void> {
  await eventually(
    `the page reads ${String(pattern)}`,
    async () => {
      const text = (await locator.innerText({ timeout: 5_000 })).replaceAll(/\s+/g, " ").trim();
      if (typeof pattern === "string") assert.ok(text.includes(pattern), `it reads: ${text}`);
      else assert.match(text, pattern);
    },
    { withinMs: 15_000 },
  );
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
