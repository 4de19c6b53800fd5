import { useState, type ReactNode } from "react";
import type { LabCommand } from "../../lab-commands.ts";
import { useCommandSender } from "../stream/command-sender.tsx";

export interface ActionButtonProps {
  /** Identifies the action. If the button is removed, focus moves to another button with the same action. */
  readonly action: string;
  readonly commands: readonly LabCommand[] | (() => readonly LabCommand[]);
  readonly children: string;
  /** The accessible name, if the visible text does not identify the target. It must contain the visible text. */
  readonly label?: string;
  readonly tone?: "plain" | "primary" | "quiet" | "danger";
  /** Disables the button but leaves it focusable. */
  readonly blocked?: boolean;
  readonly onDone?: () => void;
}

/** A button that sends commands to the lab. It stays enabled and keeps focus while they are pending. */
export function ActionButton(props: ActionButtonProps): ReactNode {
  const { action, blocked = false, children, commands, label, onDone, tone = "plain" } = props;
  const { send } = useCommandSender();
  const [waiting, setWaiting] = useState(0);
  const press = async (): Promise<void> => {
    setWaiting((before) => before + 1);
    const done = await send(typeof commands === "function" ? commands() : commands);
    setWaiting((before) => before - 1);
    if (done) onDone?.();
  };
  return (
    <button
      type="button"
      className={`button button-${tone}`}
      data-action={action}
      aria-label={label}
      aria-disabled={blocked || undefined}
      data-busy={waiting > 0}
      onClick={() => blocked || void press()}
    >
      {children}
    </button>
  );
}
