export type Language = "en" | "ja";

/** Each language's name in that language. */
export const languageNames: Readonly<Record<Language, string>> = { en: "English", ja: "日本語" };

/** The first supported language in the browser's list, or English if there is none. */
export function preferredLanguage(wanted: readonly string[]): Language {
  for (const tag of wanted) {
    const primary = tag.split("-")[0]?.toLowerCase();
    if (primary === "en" || primary === "ja") return primary;
  }
  return "en";
}
