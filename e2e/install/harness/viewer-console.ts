import { meridianCommand } from "../../../test/support/child-server.ts";
import { ConsoleVisit } from "../../console/console-visit.ts";
import { startBrowser } from "../../harness/browser.ts";
import { eventually } from "../../../test/support/eventually.ts";
import { LoggedProcess } from "../../../test/support/logged-process.ts";
import { newPage } from "../../harness/visit.ts";
import type { Viewer } from "./viewer.ts";

/** Runs `meridian console` as the viewer, and opens its URL in Chromium. Both end after `use`. */
export async function withConsole(
  viewer: Viewer,
  logFile: string,
  use: (visit: ConsoleVisit) => Promise<void>,
): Promise<void> {
  await using served = LoggedProcess.start([...meridianCommand, "console", ...viewer.options], logFile);
  await using browser = await startBrowser();
  const url = await eventually(
    "the console prints its URL",
    async () => /http:\S+/.exec(await served.logTail())![0],
  );
  const visit = new ConsoleVisit(await newPage(browser));
  await visit.page.goto(url);
  await use(visit);
}
