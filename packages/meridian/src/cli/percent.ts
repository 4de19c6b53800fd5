/** Formats a share from 0 to 1. Never rounds to 0% or 100%, because either would suggest that some cluster gets no traffic. */
export function percent(share: number): string {
  if (share > 1e-6 && share < 0.005) return "<1%";
  if (share >= 0.995 && share < 1 - 1e-6) return ">99%";
  return `${Math.round(share * 100)}%`;
}
