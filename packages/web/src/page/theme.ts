export type Theme = "system" | "light" | "dark";

export const themes: readonly Theme[] = ["system", "light", "dark"];

export const englishThemeText: {
  readonly themeLabel: string;
  readonly themes: Readonly<Record<Theme, string>>;
} = {
  themeLabel: "Appearance",
  themes: { system: "System", light: "Light", dark: "Dark" },
};

/** Sets `data-theme` for the style sheet. Without that attribute, the system preference applies. */
export function applyTheme(theme: Theme): void {
  if (theme === "system") delete document.documentElement.dataset["theme"];
  else document.documentElement.dataset["theme"] = theme;
}
