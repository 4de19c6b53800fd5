import type { LabLogEntry } from "../../lab-state.ts";
import type { Messages } from "../text/messages.ts";

/** The maximum number of entries per announcement. The rest are only in the log. */
const sentencesMax = 2;

/** The screen reader announcement for new log entries: the last few, preceded by the number omitted. */
export function announcement(
  entries: readonly LabLogEntry[],
  text: Pick<Messages, "sentence" | "more">,
): string {
  const announced = entries.slice(-sentencesMax).map(({ event }) => text.sentence(event));
  const left = entries.length - announced.length;
  return [...(left > 0 ? [text.more(left)] : []), ...announced].join(" ");
}
