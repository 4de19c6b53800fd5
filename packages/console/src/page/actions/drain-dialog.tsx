import { counted, type DrainChange } from "@meridian/gslb/diagnosis";
import type { ReactNode } from "react";
import { call, useLive } from "../data/api.ts";
import { Input, Select } from "../field.tsx";
import { verbs } from "./drain-button.tsx";
import { PreviewDialog, type DialogProps } from "./preview-dialog.tsx";

const durations = [
  ["30m", "30 minutes"],
  ["2h", "2 hours"],
  ["24h", "24 hours"],
  ["", "Until undrained"],
] as const;

/** Previews a drain or an undrain. The preview follows the fleet while it is open. */
export function DrainDialog({
  change,
  ...dialog
}: DialogProps & { readonly change: DrainChange }): ReactNode {
  const { action, cluster, hosts } = change;
  const scope = { cluster, ...(hosts && { hosts }) };
  const preview = useLive("POST api/drain-preview", change, dialog.revision);
  const subject =
    hosts === undefined ? "all hosts" : hosts.length === 1 ? hosts[0] : counted(hosts.length, "host");
  return (
    <PreviewDialog
      {...dialog}
      title={`${verbs[action]} ${cluster} for ${subject}`}
      action={action}
      preview={preview}
      apply={(field) => {
        const [duration, reason] = [field("duration"), field("reason")];
        return action === "drain"
          ? call("POST api/drain", { ...scope, ...(duration && { duration }), ...(reason && { reason }) })
          : call("POST api/undrain", scope);
      }}
    >
      {action === "drain" && (
        <div className="row">
          <Select label="Duration" name="duration" options={durations} defaultValue="2h" />
          <Input label="Reason (optional)" name="reason" />
        </div>
      )}
    </PreviewDialog>
  );
}
