import assert from "node:assert/strict";
import type { Locator } from "playwright-core";
import { findings } from "../harness/accessibility.ts";
import { eventually } from "../../test/support/eventually.ts";
import type { Fleet } from "../../test/support/fleet.ts";
import { Visit } from "../harness/visit.ts";

/** The first URL that the playground prints. */
export function consoleUrl(fleet: Fleet): Promise<string> {
  return eventually("the console's URL is printed", () => /http:\/\/\S+\//.exec(fleet.printed)![0]);
}

/** A browser session on the console. */
export class ConsoleVisit extends Visit {
  get heading(): Locator {
    return this.page.getByRole("heading", { level: 1 });
  }

  /** A cluster in the diagram. */
  node(name: string): Locator {
    return this.region("Who reaches whom").getByRole("group", { name, exact: true });
  }

  async follow(name: string): Promise<void> {
    await this.page.getByRole("link", { name, exact: true }).first().click();
  }

  /** Fills in and submits the playground's form. The keys are the labels of its fields. */
  async inject(fields: Readonly<Record<string, string>>): Promise<void> {
    const form = this.region("Playground");
    for (const [name, label] of Object.entries(fields))
      await form.getByRole("combobox", { name }).selectOption({ label });
    await this.press("Inject", form);
  }

  /** Runs axe in light on a wide screen and in dark on a phone, where the page must not scroll sideways. */
  async assertAccessible(): Promise<void> {
    for (const [colorScheme, width] of [
      ["dark", 320],
      ["light", 1440],
    ] as const) {
      await this.page.emulateMedia({ colorScheme, reducedMotion: "reduce" });
      await this.page.setViewportSize({ width, height: 900 });
      assert.deepEqual(await findings(this.page), []);
      assert.equal(await this.page.evaluate("document.documentElement.scrollWidth"), width);
    }
  }
}
