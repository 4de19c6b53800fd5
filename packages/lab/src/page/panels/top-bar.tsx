import { ChoiceGroup, Navigation, themes, type Theme } from "@meridian/web/internal/page";
import type { ReactNode } from "react";
import { languageNames, type Language } from "../text/language.ts";
import { useMessages } from "../text/messages-context.ts";

/** The current language is not a prop, because it comes from `MessagesContext`. */
export interface TopBarProps {
  readonly onLanguage: (language: Language) => void;
  readonly theme: Theme;
  readonly onTheme: (theme: Theme) => void;
}

/** The page title, with the language and theme selectors. */
export function TopBar({ onLanguage, onTheme, theme }: TopBarProps): ReactNode {
  const text = useMessages();
  const languages = (Object.keys(languageNames) as Language[]).map((value) => ({
    value,
    text: languageNames[value],
    lang: value,
  }));
  return (
    <header className="top-bar">
      {/* The console serves the lab at this path. `meridian lab` serves it alone, at the root. */}
      {location.pathname.endsWith("/lab") && <Navigation current="Informer lab" />}
      <div>
        <h1>{text.title}</h1>
        <p className="tagline">{text.tagline}</p>
      </div>
      <div className="wishes">
        <ChoiceGroup
          label={text.languageLabel}
          options={languages}
          value={text.language}
          onChoose={onLanguage}
        />
        <ChoiceGroup
          label={text.themeLabel}
          options={themes.map((value) => ({ value, text: text.themes[value] }))}
          value={theme}
          onChoose={onTheme}
        />
      </div>
    </header>
  );
}
