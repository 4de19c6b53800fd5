import type { ReactNode } from "react";
import { useMessages } from "../text/messages-context.ts";
import { StaleSign } from "./stale-sign.tsx";

/** How a Pod of a copy differs from the truth; `missing` is only in the truth. */
export type PodMark = "same" | "older" | "gone" | "missing";

export interface PodLineProps {
  readonly name: string;
  /** Absent if the copy does not have the Pod, in which case only the name is shown. */
  readonly held?: { readonly value: string; readonly version: number };
  readonly mark?: PodMark;
  /** The Pod's action buttons. */
  readonly children?: ReactNode;
}

/** One Pod in the list of the truth or of a copy. */
export function PodLine({ children, held, mark = "same", name }: PodLineProps): ReactNode {
  const text = useMessages();
  return (
    <li data-mark={mark}>
      <span className="pod-name">{name}</span>{" "}
      {held !== undefined && (
        <>
          <span className="pod-value">{held.value}</span>{" "}
          <span className="pod-version">{text.versionShort(held.version)}</span>{" "}
        </>
      )}
      {mark !== "same" && (
        <span className="mark">
          <StaleSign /> {text.podMark[mark]}
        </span>
      )}
      {children !== undefined && <span className="pod-actions">{children}</span>}
    </li>
  );
}
