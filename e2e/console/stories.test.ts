import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { after, afterEach, before, beforeEach, describe, test } from "node:test";
import type { Browser } from "playwright-core";
import { browserAbsence, startBrowser } from "../harness/browser.ts";
import { Fleet } from "../../test/support/fleet.ts";
import { enterNamespace } from "../harness/namespace.ts";
import { newPage, reads } from "../harness/visit.ts";
import { consoleUrl, ConsoleVisit } from "./console-visit.ts";

const host = "failover.cloud.example.com";
const eu = ["192.0.2.1", "192.0.2.2"];
const others = ["198.51.100.1", "198.51.100.2", "203.0.113.1", "203.0.113.2"];

if (await enterNamespace()) {
  describe("the playground's console", { skip: (await browserAbsence()) ?? false }, () => {
    let fleet: Fleet;
    let browser: Browser;
    let url: string;
    let visit: ConsoleVisit;
    const healthy = async (): Promise<void> => {
      await visit.page.locator(".verdict").getByRole("img", { name: "Healthy" }).waitFor({ timeout: 60_000 });
    };

    before(async () => {
      fleet = await Fleet.start();
      browser = await startBrowser();
      url = await consoleUrl(fleet);
    });
    after(() => Promise.all([browser?.close(), fleet?.stop()]));
    beforeEach(async () => {
      visit = new ConsoleVisit(await newPage(browser));
      await visit.page.goto(url);
      await healthy();
    });
    afterEach(async () => {
      await using ended = visit;
      ended.assertNoErrors();
    });

    test("a failing application moves the answers, and the host's page says why", async () => {
      const { page } = visit;
      await visit.assertAccessible();
      await visit.inject({ Fault: "Fail an application", Cluster: "eu", Host: host });
      await reads(visit.node("eu"), "1 unhealthy");
      await fleet.answers(host, others);

      await visit.follow("Hosts");
      await reads(page.getByRole("row").nth(1), new RegExp(`^${host} Degraded Unhealthy 50% 50% failover`));
      await visit.assertAccessible();
      await visit.follow(host);
      await reads(visit.heading, "answered from us and za");
      await reads(visit.region("Who answers what"), "198.51.100.1");
      await reads(visit.region("What changed").getByRole("listitem").first(), "eu became unhealthy");
      // The clusters agree, so there is one chain, which names them only where they differ.
      await reads(
        page.getByRole("article", { name: "eu, us, za" }),
        /Health eu: unhealthy .* us, za: healthy .* Decision failover picks us and za .* Answer 198/,
      );
      assert.equal(await page.getByRole("article").count(), 1);
      await reads(
        visit.region("Kubernetes events").getByRole("listitem").first(),
        /from us, za instead of eu .* Also in \w+, \w+$/,
      );
      await reads(visit.region("Kubernetes events"), "no ready endpoint");
      await visit.assertAccessible();

      await visit.press(`Undo ${host} is failing in eu`);
      await reads(visit.region("Who answers what"), "192.0.2.1");
      const changes = visit.region("What changed").getByRole("listitem");
      await reads(changes.first(), "eu became healthy");
      await reads(changes.nth(1), "eu became unhealthy");
      await reads(changes.last(), "1 host was added");
      await reads(visit.region("What changed"), "3 changes, including 1 health failure.");
    });

    test("a drain is previewed and confirmed by keyboard, and its reason stays text", async () => {
      const { page } = visit;
      const dialog = page.getByRole("dialog");
      const focused = page.locator(":focus");
      const tabTo = async (name: string): Promise<void> => {
        for (let presses = 0; presses < 40; presses++) {
          await page.keyboard.press("Tab");
          if ((await focused.ariaSnapshot()).split("\n")[0]!.includes(`"${name}"`)) return;
        }
        assert.fail(`Tab did not reach “${name}”`);
      };
      await tabTo("Skip to content");
      await page.keyboard.press("Enter");
      await tabTo("Drain eu");
      await page.keyboard.press("Enter");
      await reads(dialog, /from eu to us, za.* eu \d+% 0%/);
      await visit.assertAccessible();
      await page.keyboard.press("Escape");
      await dialog.waitFor({ state: "detached" });
      await fleet.answers(host, eu);

      const markup = `<img src="x" onerror="document.title='run'"><b>kernel</b>`;
      await page.keyboard.press("Enter");
      await reads(dialog, "from eu to us, za");
      await tabTo("Reason (optional)");
      await page.keyboard.insertText(`${markup}\u202e\u001b`);
      await page.keyboard.press("Enter");
      await reads(visit.node("eu"), "0% eu Drained");
      await reads(visit.region("Drains"), String.raw`${markup}\u202e\u001b`);
      assert.equal(await page.locator("img, b").count(), 0);
      await fleet.answers(host, others);

      await reads(focused, /^Undrain$/);
      await page.keyboard.press("Enter");
      await reads(dialog, "from us, za to eu");
      await tabTo("Confirm undrain");
      await page.keyboard.press("Enter");
      await healthy();
      await fleet.answers(host, eu);
    });

    test("a host's page offers to undrain a drained cluster, whatever its role", async () => {
      const dialog = visit.page.getByRole("dialog");
      const row = visit.region("Where traffic goes").getByRole("row", { name: /^eu/ });
      await visit.page.goto(`${url}#/host?name=${host}`);
      await visit.inject({ Fault: "Fail an application", Cluster: "eu" });
      await reads(row, "Unhealthy");
      await visit.press("Drain eu");
      await visit.press("Confirm drain");
      await reads(row, "Unhealthy Drained");
      await visit.press("Dismiss");
      await visit.press("Undrain eu");
      await reads(dialog, `Undrain eu for ${host}`);
      await visit.press("Confirm undrain");
      await visit.press(`Undo ${host} is failing in eu`);
      await reads(row, "Serving Drain");
    });

    test("a failback delay shows its end, and a button ends it after a preview", async (context) => {
      const { page } = visit;
      const panel = visit.region("Failback delay");
      const annotate = (change: string): Promise<unknown> =>
        Promise.all(
          ["eu", "us", "za"].map((name) =>
            fleet.kubectl(name, ["-n", "demo", "annotate", "--overwrite", "gslb", "failover", change]),
          ),
        );
      context.after(() => annotate("meridian/failback-delay-"));
      await annotate("meridian/failback-delay=30m");
      await page.goto(`${url}#/host?name=${host}`);
      await visit.inject({ Fault: "Fail an application", Cluster: "eu" });
      await fleet.answers(host, others);
      assert.equal(await panel.count(), 0);
      await visit.press(`Undo ${host} is failing in eu`);
      await reads(panel, /eu has recovered, and is waiting for another (29|30) min\./);
      await annotate("meridian/failback-delay=manual");
      await reads(panel, 'eu has recovered, and is waiting until "meridian failback".');
      await visit.assertAccessible();

      await visit.press("Fail back now");
      await reads(page.getByRole("dialog"), "1 host from us, za to eu");
      await visit.assertAccessible();
      await fleet.answers(host, others);
      await visit.press("Confirm failback");
      await reads(page.locator(".result"), /Stored as ConfigMap k8gb\/meridian-failback-\w+ in cluster eu/);
      await fleet.answers(host, eu);
      await panel.waitFor({ state: "detached" });
    });

    test("search has a URL, and the query box sends the client subnet", async () => {
      const { page } = visit;
      await visit.follow("Hosts");
      await page.getByRole("searchbox").pressSequentially("geo");
      await page.reload();
      await reads(page.getByRole("search"), "1 of 4 hosts");
      await visit.follow("geoip.cloud.example.com");
      const box = visit.region("Query");
      for (const [subnet, response] of [
        ["10.2.7.9/24", /(?:(?:198\.51\.100\.\d ){2}\d+ s \/16 .*){3}/],
        ["10.1.0.0/16", /(?:192\.0\.2\.\d.*){6}/],
        // A prefix length of 0 opts out, so the address in us must not count.
        ["10.2.7.9/0", /(?: s \/0 .*){3}/],
        ["nonsense", /subnet.*nonsense|nonsense.*subnet/],
      ] as const) {
        await box.getByLabel("Client subnet").fill(subnet);
        await visit.press("Query");
        await reads(box, response);
      }
      assert.match(visit.problems.pop()!, /status of 400/);
      await page.goBack();
      await page.getByRole("searchbox").fill("nothing");
      await reads(page.getByRole("main"), "No host matches");
    });

    test("a lost stream marks the page as stale, and resumes with what it missed", async () => {
      const sockets = new Set<Socket>();
      let cut = false;
      const proxy = createServer((client) => {
        if (cut) return void client.destroy();
        const server = connect(Number(new URL(url).port), "127.0.0.1");
        for (const socket of [client, server]) sockets.add(socket.on("error", () => {}));
        client.pipe(server).pipe(client);
      }).listen(0, "127.0.0.1");
      await once(proxy.unref(), "listening");
      await using remote = new ConsoleVisit(await newPage(browser));
      await remote.page.goto(`http://127.0.0.1:${(proxy.address() as AddressInfo).port}/#/hosts`);
      const row = remote.page.getByRole("row", { name: host });
      await reads(row, "OK");

      cut = true;
      for (const socket of sockets) socket.destroy();
      await reads(remote.page.getByRole("main"), "Stale: last updated at");
      await remote.assertAccessible();
      await visit.inject({ Fault: "Fail an application", Cluster: "eu", Host: host });
      await reads(visit.node("eu"), "1 unhealthy");
      await reads(row, "OK");

      cut = false;
      await reads(row, "Degraded");
      await reads(remote.page.getByRole("banner"), "Live");
      await reads(remote.page.getByRole("search"), /\) 4 hosts$/);
      assert.match(remote.requests.at(-1)!, /api\/events\?after=./);
      await visit.press(`Undo ${host} is failing in eu`);
      proxy.close();
    });

    test("the informer lab is a page of the console, with the same theme", async () => {
      await visit.page.getByRole("radio", { name: "Dark" }).check();
      await visit.follow("Informer lab");
      await visit.press("Create a Pod");
      await reads(visit.region("The truth"), "web-3");
      assert.ok(await visit.page.getByRole("radio", { name: "Dark" }).isChecked());
      await visit.follow("Fleet");
      await healthy();
    });

    test("a cut link shows in the diagram", async () => {
      const signs = visit.region("Who reaches whom").getByRole("img");
      await visit.inject({ Fault: "Cut a link", Cluster: "us", Peer: "za" });
      await reads(visit.region("Who reaches whom"), "Relayed");
      assert.match((await signs.first().getAttribute("aria-label"))!, /us.*za|za.*us/);
      await visit.press("Undo us is cut off from za");
      await healthy();
    });

    test("a stopped cluster loses its answers and is marked stale, until it is started", async () => {
      await visit.inject({ Fault: "Stop a cluster", Cluster: "eu" });
      await reads(visit.node("eu"), "0% eu Unreachable");
      await reads(visit.region("Clusters").getByRole("row", { name: /^eu/ }), "Stale");
      await fleet.answers(host, others, { at: ["us", "za"] });
      await visit.assertAccessible();
      await visit.page.goto(`${url}#/host?name=${host}`);
      await reads(visit.page.getByRole("article", { name: "eu", exact: true }), /^eu Stale .* Answer 192/);
      await reads(visit.page.getByRole("article", { name: "us, za" }), "Answer 198");
      await visit.follow("Fleet");
      await visit.press("Undo eu is stopped");
      await healthy();
      await fleet.answers(host, eu);
    });
  });
}
