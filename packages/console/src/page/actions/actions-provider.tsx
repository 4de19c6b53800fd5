import { useEffect, useMemo, useState, type ReactNode } from "react";
import type { ActionResult } from "../../console-protocol.ts";
import { call } from "../data/api.ts";
import { useRoute } from "../route.ts";
import { ActionsContext, type Actions, type Change } from "./actions-context.ts";
import { DrainDialog } from "./drain-dialog.tsx";
import { FailbackDialog } from "./failback.tsx";

/** Runs actions and shows the last result, which must outlive the button that started it. */
export function ActionsProvider(props: {
  readonly revision: number;
  readonly children: ReactNode;
}): ReactNode {
  const route = useRoute();
  const [change, setChange] = useState<Change>();
  const [result, setResult] = useState<ActionResult>();
  // The browser's Back button leaves the view, so it cancels the dialog too.
  useEffect(() => setChange(undefined), [route]);
  const actions = useMemo<Actions>(
    () => ({
      preview: setChange,
      async setFault(fault, active) {
        const { error } = await call("POST api/fault", { fault, active });
        setResult(error === undefined ? undefined : { done: false, messages: [], warnings: [error] });
      },
    }),
    [],
  );
  const dialog = { revision: props.revision, onDone: setResult, onClose: () => setChange(undefined) };
  return (
    <ActionsContext value={actions}>
      <div className="view">{props.children}</div>
      {change?.action === "failback" ? (
        <FailbackDialog host={change.host} {...dialog} />
      ) : (
        change && <DrainDialog change={change} {...dialog} />
      )}
      <div className="result" role="status">
        {result !== undefined && (
          <div className={result.done && result.warnings.length === 0 ? "notice" : "notice notice-bad"}>
            <div>
              {[...result.messages, ...result.warnings].map((line, index) => (
                <p key={index}>{line}</p>
              ))}
            </div>
            <button type="button" className="button" onClick={() => setResult(undefined)}>
              Dismiss
            </button>
          </div>
        )}
      </div>
    </ActionsContext>
  );
}
