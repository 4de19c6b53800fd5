// For Meridian's other packages. These exports can change in any release.

export { ChoiceGroup } from "./choice-group.tsx";
export { followEvents } from "./follow-events.ts";
export { keepFocus } from "./keep-focus.ts";
export { Navigation } from "./navigation.tsx";
export { applyTheme, englishThemeText, themes, type Theme } from "./theme.ts";
export { useChoice } from "./use-choice.ts";
