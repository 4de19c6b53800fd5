import assert from "node:assert/strict";
import { beforeEach, describe, test } from "node:test";
import { browserAbsence } from "../harness/browser.ts";
import { eventually } from "../../test/support/eventually.ts";
import { reads } from "../harness/visit.ts";
import { labInBrowser } from "./lab-in-browser.ts";
import { LabVisit } from "./lab-visit.ts";

// Keyboard operation and screen reader announcements.

describe("without a pointer", { skip: (await browserAbsence()) ?? false }, () => {
  const here = labInBrowser();
  let visit: LabVisit;

  beforeEach(async () => {
    await visit?.[Symbol.asyncDispose]();
    visit = await LabVisit.open(here.browser, here.lab.url);
    await visit.elsewhere({ do: "reset" });
    await reads(visit.copy(), "version 2");
  });

  /** The accessible name of the focused element. */
  const focused = (): Promise<string> =>
    visit.page.evaluate<string>(
      `(document.activeElement?.getAttribute("aria-label") ?? document.activeElement?.textContent ?? "").trim()`,
    );
  /** Presses Tab until the element with this name has the focus. */
  const tabTo = async (name: string): Promise<void> => {
    for (let presses = 0; presses < 80; presses++) {
      await visit.page.keyboard.press("Tab");
      if ((await focused()) === name) return;
    }
    assert.fail(`80 presses of Tab did not reach “${name}”`);
  };

  test("the first tab stop is the skip link", async () => {
    await visit.page.keyboard.press("Tab");
    assert.equal(await focused(), "Skip to the lab");
    await visit.page.keyboard.press("Enter");
    await tabTo("Start over");
  });

  test("a watch can be cut and reconnected with the keyboard", async () => {
    const { keyboard } = visit.page;
    await tabTo("Create a Pod");
    await keyboard.press("Enter");
    await reads(visit.copy(), "web-3");
    assert.equal(await focused(), "Create a Pod", "what was pressed keeps the focus");
    await tabTo("Cut the watch: copy-1");
    await keyboard.press("Space");
    await reads(visit.copy(), "watch cut");
    assert.equal(await focused(), "Reconnect: copy-1", "the same button, with what it does now");
    await keyboard.press("Shift+Tab");
    assert.equal(await focused(), "Update web-3 from copy-1");
    await keyboard.press("Enter");
    await reads(visit.copy(), "1 version behind");
    await keyboard.press("Enter");
    await reads(visit.log, "409 Conflict");
    await tabTo("Reconnect: copy-1");
    await keyboard.press("Enter");
    await reads(visit.copy(), "Up to date");
    visit.assertNoErrors();
  });

  test("when the focused row is removed, the focus moves to the next row or to a remaining button", async () => {
    const { keyboard } = visit.page;
    const expectFocus = (name: string): Promise<void> =>
      eventually(`“${name}” has the focus`, async () => assert.equal(await focused(), name));
    await tabTo("Delete web-1");
    await keyboard.press("Enter");
    await expectFocus("Delete web-2");
    await keyboard.press("Enter");
    await reads(visit.truth, "No Pods.");
    await expectFocus("Create a Pod");
    await keyboard.press("Enter");
    await reads(visit.truth, "web-1");
    await tabTo("Remove: copy-1");
    await keyboard.press("Enter");
    await reads(visit.page.locator("main"), "No copies. Add one to start an informer.");
    await expectFocus("Add a copy");
    await keyboard.press("Enter");
    await reads(visit.copy(), "version");
  });

  test("changes by other users do not move the focus", async () => {
    await tabTo("Delete web-2");
    await visit.elsewhere({ do: "create" }, { do: "delete", name: "web-1" }, { do: "change", name: "web-2" });
    await reads(visit.truth, "version 5");
    assert.equal(await focused(), "Delete web-2");
  });

  test("the history length, the controller's cache and the replica count can be set with the keyboard", async () => {
    const { keyboard } = visit.page;
    await visit.truth.getByLabel("Writes kept").focus();
    await keyboard.press("Control+A");
    await keyboard.type("2");
    await keyboard.press("Enter");
    await reads(visit.log, "The history now keeps 2 writes");
    await visit.truth.getByLabel("Writes kept (1–50)").focus();
    await keyboard.press("Control+A");
    await keyboard.type("99");
    await keyboard.press("Enter");
    await reads(visit.log, "The history now keeps 50 writes");
    await visit.elsewhere({ do: "addCopy" });
    await reads(visit.copy("copy-2"), "version 2");
    await visit.controller.getByLabel("Cache").focus();
    await keyboard.press("ArrowDown");
    await visit.controller.getByLabel("Replicas").focus();
    await keyboard.press("ArrowUp");
    await keyboard.press("Tab");
    await keyboard.press("Enter");
    await reads(visit.log, "now reads from copy-2 and wants 4 Pods");
    await reads(visit.truth, "web-4");
    await reads(visit.copy("copy-1"), "web-4");
  });

  test("the focused element has a visible outline", async () => {
    for (const name of ["Create a Pod", "Delete web-1", "Cut the watch: copy-1"]) {
      await tabTo(name);
      const outline = await visit.page.evaluate<string>(
        `(({ outlineStyle, outlineWidth }) => outlineStyle + " " + outlineWidth)(getComputedStyle(document.activeElement))`,
      );
      assert.equal(outline, "solid 3px", name);
    }
  });

  test("the live region announces new events politely and in batches, but not earlier ones", async () => {
    const announcer = visit.page.locator("[data-announcer]");
    assert.equal(await announcer.getAttribute("role"), "status");
    await visit.elsewhere(
      { do: "cut", copy: "copy-1" },
      { do: "create" },
      { do: "create" },
      { do: "create" },
    );
    // The announcer may also report the disconnect, so the number of other lines varies.
    await reads(
      announcer,
      /^\d+ other lines in the log\. You created web-4: version 4\. You created web-5: version 5\.$/,
    );
    await visit.page.reload();
    await reads(visit.copy(), "3 versions behind");
    await visit.elsewhere({ do: "compact" });
    await reads(announcer, /^The history was compacted/);
  });

  test("the page has its landmarks and headings", async () => {
    const tree = await visit.page.locator("body").ariaSnapshot();
    for (const part of [
      "- banner:",
      "- main:",
      "- contentinfo:",
      `- heading "Informer lab" [level=1]`,
      `- region "The truth"`,
      `- region "Copies (informer caches)"`,
      `- article "copy-1"`,
      `- region "Controller"`,
      `- region "What happened"`,
      `table "Recent writes and which copies have received them"`,
    ]) {
      assert.ok(tree.includes(part), `${part} is missing in\n${tree}`);
    }
  });
});
