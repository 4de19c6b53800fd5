import { counted, type DrainPreview } from "@meridian/gslb/diagnosis";
import { useEffect, useId, useRef, useState, type ReactNode } from "react";
import type { ActionResult } from "../../console-protocol.ts";
import { submitting } from "../field.tsx";
import { ShareBar } from "../fleet/share-bar.tsx";
import { number } from "../format.ts";
import { ErrorNotice, RowHeader, Table } from "../panel.tsx";
import { Sign, type Label } from "../status.tsx";

/** What the page passes to the dialog of any action. */
export interface DialogProps {
  readonly revision: number;
  readonly onDone: (result: ActionResult) => void;
  readonly onClose: () => void;
}

interface PreviewDialogProps extends DialogProps {
  readonly title: string;
  /** Completes "Confirm". */
  readonly action: string;
  readonly preview: { readonly data?: DrainPreview; readonly error?: string };
  /** Whether the action has nothing to do. */
  readonly isMoot?: boolean;
  readonly apply: (
    field: (name: string) => string,
  ) => Promise<{ readonly data?: ActionResult; readonly error?: string }>;
  /** The form's fields. */
  readonly children: ReactNode;
}

const listedMax = 200;

/** Shows which hosts an action would move, and applies it on confirmation. */
export function PreviewDialog(props: PreviewDialogProps): ReactNode {
  const { action, apply, children, isMoot = false, onClose, onDone, preview, title } = props;
  const [error, setError] = useState<string>();
  const [busy, setBusy] = useState(false);
  const dialog = useRef<HTMLDialogElement>(null);
  const id = useId();
  useEffect(() => dialog.current?.showModal(), []);

  const blocked = busy || isMoot || preview.data === undefined || preview.error !== undefined;
  const confirm = submitting(async (field) => {
    if (blocked) return;
    setBusy(true);
    const outcome = await apply(field);
    setBusy(false);
    setError(outcome.error);
    // If the dialog was closed meanwhile, an error must still be shown.
    if (outcome.data === undefined && dialog.current !== null) return;
    onDone(outcome.data ?? { done: false, messages: [], warnings: [outcome.error ?? ""] });
    dialog.current?.close();
  });

  return (
    <dialog ref={dialog} aria-labelledby={id} onClose={onClose}>
      <form onSubmit={confirm}>
        <h2 id={id}>{title}</h2>
        {preview.data === undefined ? (
          preview.error === undefined && <p>Computing the preview…</p>
        ) : (
          <Preview {...preview.data} />
        )}
        {children}
        <ErrorNotice>{error ?? preview.error}</ErrorNotice>
        <div className="row end">
          <button type="button" className="button" onClick={() => dialog.current?.close()}>
            Cancel
          </button>
          <button
            className={blocked ? "button" : "button button-primary"}
            aria-disabled={blocked}
            data-busy={busy}
          >
            Confirm {action}
          </button>
        </div>
      </form>
    </dialog>
  );
}

function Preview({ moves, shares, stays, summary, warnings }: DrainPreview): ReactNode {
  const clusters = (names: readonly string[]): string => names.join(", ") || "no cluster";
  return (
    <>
      <p className="lead">{summary}</p>
      {warnings.map((warning) => (
        <p key={warning} className="notice notice-bad">
          {warning}
        </p>
      ))}
      <div>
        {moves.map(({ from, hosts, note, to }, index) => (
          <HostGroup key={index} hosts={hosts} sign={["ok", "Moves"]}>
            from {clusters(from)} to <strong>{clusters(to)}</strong>
            {note !== undefined && ` (${note})`}
          </HostGroup>
        ))}
        {stays.map(({ hosts, reason, text }, index) => (
          <HostGroup key={index} hosts={hosts} sign={[reason === "LastResort" ? "warning" : "idle", "Stays"]}>
            unchanged: {text}
          </HostGroup>
        ))}
      </div>
      {shares.length > 0 && (
        <Table label="Share of answers" columns={["Cluster", "Share now", "Afterwards"]}>
          {shares.map(({ after, before, cluster }) => (
            <tr key={cluster}>
              <RowHeader>{cluster}</RowHeader>
              <td>
                <ShareBar share={before} />
              </td>
              <td>
                <ShareBar share={after} />
              </td>
            </tr>
          ))}
        </Table>
      )}
    </>
  );
}

function HostGroup(props: {
  readonly hosts: readonly string[];
  readonly sign: Label;
  readonly children: ReactNode;
}): ReactNode {
  const { children, hosts, sign } = props;
  return (
    <details open={hosts.length <= 5}>
      <summary>
        <Sign of={sign} /> {counted(hosts.length, "host")} {children}
      </summary>
      <p className="note">
        {hosts.slice(0, listedMax).join(", ")}
        {hosts.length > listedMax && ` and ${number(hosts.length - listedMax)} more`}
      </p>
    </details>
  );
}
