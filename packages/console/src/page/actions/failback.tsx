import type { HostDelay } from "@meridian/gslb/diagnosis";
import { delayEnd } from "@meridian/gslb/internal";
import { use, useEffect, useState, type ReactNode } from "react";
import { call, useLive } from "../data/api.ts";
import { Input } from "../field.tsx";
import { Panel } from "../panel.tsx";
import { ActionsContext } from "./actions-context.ts";
import { PreviewDialog, type DialogProps } from "./preview-dialog.tsx";

/** Counts down a host's failback delays, and offers to end them. */
export function FailbackPanel(props: {
  readonly host: string;
  readonly delays: readonly HostDelay[];
}): ReactNode {
  const { preview } = use(ActionsContext);
  const [now, setNow] = useState(Date.now);
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), 1000);
    return () => clearInterval(timer);
  }, []);
  return (
    <Panel title="Failback delay">
      {props.delays.map((delay) => (
        <p key={delay.cluster}>
          <strong>{delay.cluster}</strong> has recovered, and is waiting {delayEnd(delay, now)}.
        </p>
      ))}
      <div className="row">
        <button
          type="button"
          className="button"
          onClick={() => preview({ action: "failback", host: props.host })}
        >
          Fail back now
        </button>
        <span className="note">
          or run <code>meridian failback {props.host}</code>
        </span>
      </div>
    </Panel>
  );
}

/** Previews the end of a host's failback delays. The preview follows the fleet while it is open. */
export function FailbackDialog({ host, ...dialog }: DialogProps & { readonly host: string }): ReactNode {
  const preview = useLive("POST api/failback-preview", { host }, dialog.revision);
  return (
    <PreviewDialog
      {...dialog}
      title={`Fail back ${host}`}
      action="failback"
      preview={preview}
      isMoot={preview.data?.request === undefined}
      apply={(field) => {
        const reason = field("reason");
        return call("POST api/failback", { host, ...(reason && { reason }) });
      }}
    >
      <div className="row">
        <Input label="Reason (optional)" name="reason" />
      </div>
    </PreviewDialog>
  );
}
