import { access } from "node:fs/promises";
import { chromium, type Browser } from "playwright-core";

const program = "/usr/bin/chromium";

/** Why no browser is available, or `undefined` if one is. */
export async function browserAbsence(): Promise<string | undefined> {
  try {
    await access(program);
    return undefined;
  } catch {
    return `${program} is not installed`;
  }
}

/** Starts Chromium with a fresh profile and without background network requests. */
export async function startBrowser(): Promise<Browser> {
  return chromium.launch({
    executablePath: program,
    args: [
      "--no-sandbox",
      "--disable-gpu",
      "--disable-background-networking",
      "--disable-component-update",
      "--disable-sync",
    ],
  });
}
