/** "eu", "eu and us", "eu, us and za". */
export function listed(names: readonly string[]): string {
  return names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`;
}

/** "eu is", "eu and us are". */
export function listedAre(names: readonly string[]): string {
  return `${listed(names)} ${names.length === 1 ? "is" : "are"}`;
}

/** "1 host", "10,000 hosts". */
export function counted(count: number, noun: string): string {
  return `${count.toLocaleString("en-US")} ${noun}${count === 1 ? "" : "s"}`;
}

/** Formats a share from 0 to 1. Never rounds to 0% or 100%, because either would suggest that some cluster gets no traffic. */
export function percent(share: number): string {
  if (share > 1e-6 && share < 0.005) return "<1%";
  if (share >= 0.995 && share < 1 - 1e-6) return ">99%";
  return `${Math.round(share * 100)}%`;
}
