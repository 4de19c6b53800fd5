// Writes the README's screenshot: the playground's console after the application of one host has failed in eu.
// Run `npm run build && node dist/e2e/console/screenshot.js` in the repository's root.
import { startBrowser } from "../harness/browser.ts";
import { Fleet } from "../../test/support/fleet.ts";
import { newPage, reads } from "../harness/visit.ts";
import { consoleUrl, ConsoleVisit } from "./console-visit.ts";

const fleet = await Fleet.start();
try {
  await using browser = await startBrowser();
  const visit = new ConsoleVisit(await newPage(browser, { width: 1280, height: 720 }));
  await visit.page.goto(await consoleUrl(fleet));
  await reads(visit.region("Problems"), "None.");
  await visit.inject({ Fault: "Fail an application", Cluster: "eu", Host: "failover.cloud.example.com" });
  await reads(visit.region("Problems"), "failover.cloud.example.com");
  await visit.heading.click();
  await visit.page.screenshot({ path: "docs/images/console.png", fullPage: true, animations: "disabled" });
} finally {
  await fleet.stop();
}
