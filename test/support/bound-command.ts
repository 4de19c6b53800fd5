/** Wraps a command so that it is killed when this process exits, for any reason. Has no effect outside Linux. */
export function boundCommand(command: readonly string[]): readonly string[] {
  return process.platform === "linux" ? ["setpriv", "--pdeathsig", "KILL", "--", ...command] : command;
}
