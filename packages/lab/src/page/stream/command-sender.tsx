import { createContext, useCallback, useContext, useMemo, useState, type ReactNode } from "react";
import type { LabCommand, LabCommandAnswer, LabRefusal } from "../../lab-commands.ts";

/** Why the last command failed. */
export type CommandError =
  { readonly kind: "refused"; readonly refusal: LabRefusal } | { readonly kind: "away" };

/** Sends the page's commands and holds the last error. */
export interface CommandSender {
  /** Sends commands in order. Stops and returns false at the first one that fails. */
  readonly send: (commands: readonly LabCommand[]) => Promise<boolean>;
  readonly commandError: CommandError | undefined;
  readonly dismiss: () => void;
}

const CommandSenderContext = createContext<CommandSender>({
  send: () => Promise.resolve(false),
  commandError: undefined,
  dismiss: () => {},
});

export function useCommandSender(): CommandSender {
  return useContext(CommandSenderContext);
}

export function CommandSenderProvider({ children }: { readonly children: ReactNode }): ReactNode {
  const [commandError, setCommandError] = useState<CommandError>();
  const send = useCallback(async (commands: readonly LabCommand[]): Promise<boolean> => {
    for (const command of commands) {
      const failed = await trySend(command);
      setCommandError(failed);
      if (failed !== undefined) return false;
    }
    return true;
  }, []);
  const dismiss = useCallback(() => setCommandError(undefined), []);
  const sender = useMemo(() => ({ send, commandError, dismiss }), [send, commandError, dismiss]);
  return <CommandSenderContext value={sender}>{children}</CommandSenderContext>;
}

async function trySend(command: LabCommand): Promise<CommandError | undefined> {
  try {
    const response = await fetch("lab/commands", {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(command),
    });
    const answer = (await response.json()) as LabCommandAnswer;
    return "refusal" in answer ? { kind: "refused", refusal: answer.refusal } : undefined;
  } catch {
    return { kind: "away" };
  }
}
