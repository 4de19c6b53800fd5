/**
 * Expected failures on Meridian's API server, as a map from `subject: case` to the reason. A listed case that passes
 * fails the suite.
 */
export const skipsOfOurServer: Readonly<Record<string, string>> = {};
