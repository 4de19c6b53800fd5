/**
 * The exit code for a report on real clusters that was printed but shows a problem, so that a script can tell it from
 * a command that failed. The playground uses 1 for both.
 */
export const problemExitCode = 3;
