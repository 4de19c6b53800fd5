import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import type { Browser } from "playwright-core";
import { browserAbsence, startBrowser } from "../harness/browser.ts";
import { newPage, reads } from "../harness/visit.ts";
import { ConsoleVisit } from "./console-visit.ts";
import { generatedConsole } from "./generated-console.ts";

describe("the console on a generated fleet", { skip: (await browserAbsence()) ?? false }, () => {
  let browser: Browser;
  before(async () => void (browser = await startBrowser()));
  after(() => browser?.close());

  test("10,000 hosts: few rows are rendered, and all can be searched, sorted, reached and updated", async () => {
    await using server = await generatedConsole({ clusters: 3, hosts: 10_000 });
    await using visit = new ConsoleVisit(await newPage(browser));
    const { page } = visit;
    const rows = page.locator("tbody").getByRole("row");
    await page.goto(`${server.url}#/hosts`);
    await reads(rows.first(), "app-09999.example.com Down");
    assert.equal(await page.getByRole("table").getAttribute("aria-rowcount"), "10001");
    assert.ok((await rows.count()) < 60);
    await reads(page.locator("thead"), "region-3 (stale)");

    // Tab moves past the rows that were rendered at first, and an update leaves the focus where it is.
    await rows.first().getByRole("link").focus();
    for (let presses = 0; presses < 45; presses++) await page.keyboard.press("Tab", { delay: 20 });
    server.send({ rows: [{ ...server.rows[44]!, note: "changed" }], removed: [server.rows[0]!.host] });
    await reads(page.locator("tr:focus-within"), /^app-00044\S+ .* changed$/);
    await page.keyboard.press("End");
    await reads(rows.last(), "app-09998");

    await page.getByRole("searchbox").fill("APP-0777");
    await reads(page.getByRole("search"), "10 of 9,999 hosts");
    await visit.press("Host");
    await visit.press("Host");
    await reads(rows.first(), "app-07779");
    visit.assertNoErrors();
  });

  test("a phone shows the shares of a split host", async () => {
    await using server = await generatedConsole({ clusters: 3, hosts: 1 });
    await using visit = new ConsoleVisit(await newPage(browser, { width: 390, height: 800 }));
    await visit.page.goto(`${server.url}#/hosts`);
    await reads(visit.page.locator("tbody"), "Down");
    server.send({ rows: [{ ...server.rows[0]!, state: "split" }], removed: [] });
    await reads(visit.page.locator("tbody"), "Answers differ");
    const share = await visit.page
      .locator('tbody [data-tone="warning"]', { hasText: "50%" })
      .first()
      .boundingBox();
    assert.ok(share!.width > 30 && share!.x + share!.width < 390, JSON.stringify(share));
    visit.assertNoErrors();
  });

  test("20 clusters are drawn as a matrix", async () => {
    await using server = await generatedConsole({ clusters: 20, hosts: 1 });
    await using visit = new ConsoleVisit(await newPage(browser));
    await visit.page.goto(server.url);
    await visit.page.getByRole("img", { name: "region-7 to region-20: down" }).waitFor();
    assert.equal(await visit.region("Playground").count(), 0);
    await visit.assertAccessible();
    visit.assertNoErrors();
  });

  test("a host's page is fetched again after an update, but not at every ping", async () => {
    await using server = await generatedConsole({ clusters: 2, hosts: 1 });
    await using visit = new ConsoleVisit(await newPage(browser));
    const { page } = visit;
    // Exposes the page's stream, so that the test need not wait 5 s for each ping.
    await page.addInitScript(
      "window.EventSource = class extends EventSource { constructor(url) { super(url); window.stream = this; } }",
    );
    const ping = (): Promise<unknown> =>
      page.evaluate("stream.dispatchEvent(new MessageEvent('ping', { data: '{}' }))");
    const fetchesAfter = (action: () => unknown): Promise<unknown> =>
      Promise.all([page.waitForResponse(/api\/host/), action()]);
    await fetchesAfter(() => page.goto(`${server.url}#/host?name=a.example.com`));
    await fetchesAfter(ping);
    const before = visit.requests.length;
    await ping();
    await page.waitForTimeout(1_000);
    assert.deepEqual(visit.requests.slice(before), []);
    await fetchesAfter(() => server.send({ rows: [], removed: [] }));
  });

  test("empty and failed views say what to do, and a drain needs its preview", async () => {
    await using server = await generatedConsole({ clusters: 2, hosts: 0 });
    await using visit = new ConsoleVisit(await newPage(browser));
    const { page } = visit;
    await page.goto(server.url);
    await reads(visit.region("Clusters"), "staging context; geo tag unknown – No API access");
    // Only region-1 has a view of the link, and the diagram must still draw both halves.
    assert.equal(await page.locator(".ring line").count(), 2);
    await visit.press("Drain region-1");
    await reads(page.getByRole("dialog").getByRole("alert"), "the API server refused the request");
    assert.ok(await page.getByRole("button", { name: "Confirm drain" }).isDisabled());
    for (const [path, text] of [
      ["hosts", "No hosts. Create a Gslb"],
      ["host?name=a.example.com", "the API server refused the request Search all hosts"],
      ["nothing", "There is no such page"],
    ] as const) {
      await page.goto(`${server.url}#/${path}`);
      await reads(page.getByRole("main"), text);
      assert.equal(await page.getByRole("dialog").count(), 0);
    }
  });
});
