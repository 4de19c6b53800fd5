import { after, before } from "node:test";
import type { Browser } from "playwright-core";
import { startBrowser } from "../harness/browser.ts";
import { LabProcess } from "./lab-process.ts";

/** A lab server and a browser. */
export interface LabInBrowser {
  /** A test that stops the lab must replace it. */
  lab: LabProcess;
  readonly browser: Browser;
}

/** Starts both before the tests of the enclosing `describe`, and stops them afterwards, closing all pages. */
export function labInBrowser(): LabInBrowser {
  const both: { lab?: LabProcess; browser?: Browser } = {};
  before(async () => {
    both.lab = await LabProcess.start();
    both.browser = await startBrowser();
  });
  after(async () => {
    await both.browser?.close();
    await both.lab?.[Symbol.asyncDispose]();
  });
  return both as LabInBrowser;
}
