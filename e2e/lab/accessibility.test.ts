import assert from "node:assert/strict";
import { describe, test } from "node:test";
import type { LabCommand } from "@meridian/console";
import { findings } from "../harness/accessibility.ts";
import { browserAbsence } from "../harness/browser.ts";
import { reads } from "../harness/visit.ts";
import { labInBrowser } from "./lab-in-browser.ts";
import { LabProcess } from "./lab-process.ts";
import { LabVisit } from "./lab-visit.ts";

// Automated accessibility checks for each visually distinct state of the page.

const copy = "copy-1";
const states: readonly {
  readonly name: string;
  readonly commands: readonly LabCommand[];
  readonly story?: true;
  readonly signs: { readonly en: string; readonly ja: string };
}[] = [
  { name: "fresh", commands: [], signs: { en: "Up to date", ja: "真実と同じ" } },
  {
    name: "disconnected and stale, with a controller that reads the cache",
    commands: [
      { do: "addCopy" },
      { do: "startController", copy, desired: 2 },
      { do: "cut", copy },
      { do: "delete", name: "web-1" },
      { do: "change", name: "web-2" },
      { do: "create" },
      { do: "staleWrite", copy, name: "web-2" },
      { do: "readCopy", copy },
    ],
    story: true,
    signs: { en: "outdated", ja: "前の姿" },
  },
  {
    name: "stalled, with one event held back and a drop pending",
    commands: [
      { do: "cut", copy, how: "silence" },
      { do: "loseEvent", copy },
      { do: "create" },
      { do: "compact" },
    ],
    signs: { en: "1 event held back", ja: "1 件が止められている" },
  },
  {
    name: "without Pods, during the tour",
    commands: [
      { do: "delete", name: "web-1" },
      { do: "delete", name: "web-2" },
    ],
    story: true,
    signs: { en: "No Pods.", ja: "Pod はありません。" },
  },
];

describe("axe finds no violations", { skip: (await browserAbsence()) ?? false }, () => {
  const here = labInBrowser();

  const widths = [
    ["phone", 360],
    ["wide", 1440],
  ] as const;
  for (const { commands, name, signs, story } of states) {
    for (const [device, width] of widths) {
      for (const [theme, language] of [
        ["light", "en-GB"],
        ["dark", "ja-JP"],
      ] as const) {
        test(`${name}, on a ${device} screen, ${theme}, in ${language}`, async () => {
          await using visit = await LabVisit.open(here.browser, here.lab.url, {
            language,
            theme,
            width,
            reducedMotion: "reduce",
          });
          await visit.elsewhere({ do: "reset" });
          // Starting the tour resets the lab, so wait for that before sending commands.
          if (story === true) {
            const begun = visit.page.waitForResponse((response) => response.url().endsWith("/lab/commands"));
            await visit.page.locator("[data-action=story]").click();
            await begun;
          }
          await visit.elsewhere(...commands);
          await reads(visit.copy(), signs[language === "ja-JP" ? "ja" : "en"]);
          // Fit the viewport to the page, so that the sticky log line at the bottom covers nothing.
          const height = await visit.page.evaluate<number>("document.documentElement.scrollHeight");
          await visit.page.setViewportSize({ width, height });
          assert.deepEqual(await findings(visit.page), []);
          visit.assertNoErrors();
        });
      }
    }
  }

  test("with the server unreachable", async () => {
    await using away = await LabProcess.start();
    await using visit = await LabVisit.open(here.browser, away.url, { reducedMotion: "reduce" });
    await away[Symbol.asyncDispose]();
    await reads(visit.page.locator(".notices"), "The lab server is unreachable.");
    assert.deepEqual(await findings(visit.page), []);
  });

  test("nothing overflows the page or a panel at any width", async () => {
    await using visit = await LabVisit.open(here.browser, here.lab.url);
    await visit.elsewhere({ do: "reset" }, { do: "addCopy" }, { do: "cut", copy }, { do: "create" });
    for (const language of ["English", "日本語"]) {
      await visit.page.getByRole("radio", { name: language }).check();
      for (const width of [320, 360, 480, 600, 735, 737, 768, 959, 961, 1024, 1247, 1249, 1440, 1920, 2560]) {
        await visit.page.setViewportSize({ width, height: 800 });
        const widest = await visit.page.evaluate<number>("document.documentElement.scrollWidth");
        assert.ok(widest <= width, `${language} at ${width}: ${widest}`);
        const overhangs = await visit.page.evaluate<readonly string[]>(
          `[...document.querySelectorAll(".panel")].filter((panel) => panel.scrollWidth > panel.clientWidth)
             .map((panel) => panel.className)`,
        );
        assert.deepEqual(overhangs, [], `${language} at ${width}`);
      }
    }
  });
});
