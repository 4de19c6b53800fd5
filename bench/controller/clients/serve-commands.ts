import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import type { ClientReports } from "../client-report.ts";
import { cpuMs } from "./cpu-time.ts";
import { UpdateLog } from "./update-log.ts";

/** A JavaScript informer under measurement. */
export interface MeasuredInformer {
  /** Resolves when the handler has seen every object. The handler reports each update to `updates`. */
  start(updates: UpdateLog): Promise<void>;
  /** The number of objects in the informer cache. */
  objects(): number;
}

/** Executes commands from stdin, and exits when it closes. See `ClientReports` for the protocol. */
export async function serveCommands(informer: MeasuredInformer): Promise<void> {
  const updates = new UpdateLog((report) => sendReport("seen", report));
  const rssBytes = (): number => process.memoryUsage.rss();
  sendReport("ready", { rssBytes: rssBytes(), cpuMs: cpuMs() });
  for await (const line of createInterface(process.stdin)) {
    const [command = "", argument = ""] = line.split(" ");
    switch (command) {
      case "start": {
        const [startedMs, cpuBeforeMs] = [performance.now(), cpuMs()];
        await informer.start(updates);
        const ms = performance.now() - startedMs;
        sendReport("synced", {
          ms,
          cpuMs: cpuMs() - cpuBeforeMs,
          rssBytes: rssBytes(),
          objects: informer.objects(),
        });
        break;
      }
      case "collect":
        for (let pass = 0; pass < 3; pass++) {
          globalThis.gc?.();
          await sleep(50);
        }
        sendReport("collected", {
          rssBytes: rssBytes(),
          objects: informer.objects(),
          heapBytes: process.memoryUsage().heapUsed,
        });
        break;
      case "expect":
        updates.expect(Number(argument));
        sendReport("expecting", {});
        break;
      case "record":
        updates.record();
        sendReport("recording", {});
        break;
      case "recorded":
        sendReport("recorded", updates.recorded());
        break;
      default:
        throw new Error(`unknown command ${JSON.stringify(line)}`);
    }
  }
  process.exit();
}

export function sendReport<At extends keyof ClientReports>(at: At, report: ClientReports[At]): void {
  process.stdout.write(`${JSON.stringify({ at, ...report })}\n`);
}
