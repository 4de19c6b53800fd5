import { useEffect, useRef, useState, type ReactNode } from "react";
import type { LabState } from "../../lab-state.ts";
import { useMessages } from "../text/messages-context.ts";
import { announcement } from "../view/announcement.ts";

/** Log entries within this interval are announced together. */
const batchMs = 1_000;

/** Announces new log entries to screen readers in a polite live region. Entries from before page load are skipped. */
export function Announcer({ state }: { readonly state: LabState | undefined }): ReactNode {
  const text = useMessages();
  const [sentence, setSentence] = useState("");
  const announced = useRef<number>(undefined);
  const newest = useRef(state?.log);
  newest.current = state?.log;
  const last = state?.log.at(-1)?.number;

  useEffect(() => {
    if (last === undefined) return;
    if (announced.current === undefined) announced.current = last;
    if (last === announced.current) return;
    const timer = setTimeout(() => {
      const log = newest.current ?? [];
      const before = announced.current ?? 0;
      const end = log.at(-1)?.number ?? 0;
      // Entry numbers start over when the server restarts.
      const entries = end < before ? log : log.filter(({ number }) => number > before);
      announced.current = end;
      setSentence(announcement(entries, text));
    }, batchMs);
    return () => clearTimeout(timer);
  }, [last, text]);

  return (
    <p className="unseen" role="status" data-announcer="">
      {sentence}
    </p>
  );
}
