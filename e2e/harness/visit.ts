import assert from "node:assert/strict";
import type { Browser, Locator, Page } from "playwright-core";
import { eventually } from "../../test/support/eventually.ts";

/** Browser settings. The defaults are English, the light theme and a wide viewport. */
export interface VisitOptions {
  readonly language?: "en-GB" | "ja-JP" | "de-DE";
  readonly theme?: "light" | "dark";
  readonly width?: number;
  readonly height?: number;
  readonly reducedMotion?: "reduce";
}

/** Opens an empty page in a new browser context. It logs violations of the Content Security Policy as errors. */
export async function newPage(browser: Browser, options: VisitOptions = {}): Promise<Page> {
  const { height = 900, language = "en-GB", reducedMotion, theme = "light", width = 1440 } = options;
  const context = await browser.newContext({
    locale: language,
    colorScheme: theme,
    viewport: { width, height },
    reducedMotion: reducedMotion ?? null,
  });
  const page = await context.newPage();
  await page.addInitScript(
    `addEventListener("securitypolicyviolation", (event) =>
       console.error("policy: " + event.violatedDirective + " " + event.blockedURI + " " + event.sample));`,
  );
  return page;
}

/** A browser session that records requests and errors. */
export class Visit implements AsyncDisposable {
  readonly page: Page;
  /** Console warnings and errors, uncaught exceptions and Content Security Policy violations. */
  readonly problems: string[] = [];
  /** The URL of every request. */
  readonly requests: string[] = [];

  constructor(page: Page) {
    this.page = page;
    page.on("request", (request) => this.requests.push(request.url()));
    page.on("console", (message) => {
      if (message.type() === "error" || message.type() === "warning") this.problems.push(message.text());
    });
    page.on("pageerror", (error) => this.problems.push(String(error)));
  }

  region(name: string): Locator {
    return this.page.getByRole("region", { name, exact: true });
  }

  /** Clicks the button with exactly this name. */
  async press(name: string, within: Locator | Page = this.page): Promise<void> {
    await within.getByRole("button", { name, exact: true }).click();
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
    await this.page.context().close();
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
