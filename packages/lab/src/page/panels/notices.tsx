import type { ReactNode } from "react";
import { useCommandSender } from "../stream/command-sender.tsx";
import type { LabStream } from "../stream/use-lab-stream.ts";
import { useMessages } from "../text/messages-context.ts";
import { timeOfDay } from "../text/time-of-day.ts";

/** Connection and command errors. The live region is always rendered, so that screen readers announce new content. */
export function Notices({ link, sinceMs }: Pick<LabStream, "link" | "sinceMs">): ReactNode {
  const text = useMessages();
  const { commandError, dismiss } = useCommandSender();
  return (
    <div className="notices" role="status">
      {link === "connecting" && <p className="notice">{text.connecting}</p>}
      {link === "away" && (
        <p className="notice notice-bad">{text.away(timeOfDay(text.language).format(sinceMs))}</p>
      )}
      {commandError !== undefined && (
        <p className="notice notice-bad">
          <strong>{text.commandErrorTitle}</strong>{" "}
          {commandError.kind === "away" ? text.serverAway : text.refusal(commandError.refusal)}{" "}
          <button type="button" className="button button-quiet" onClick={dismiss}>
            {text.dismiss}
          </button>
        </p>
      )}
    </div>
  );
}
