import { createContext, useContext, type Context } from "react";
import { english } from "./english.ts";
import { japanese } from "./japanese.ts";
import type { Language } from "./language.ts";
import type { Messages } from "./messages.ts";

export const messagesOf: Readonly<Record<Language, Messages>> = { en: english, ja: japanese };

export const MessagesContext: Context<Messages> = createContext(english);

/** The messages in the selected language. */
export function useMessages(): Messages {
  return useContext(MessagesContext);
}
