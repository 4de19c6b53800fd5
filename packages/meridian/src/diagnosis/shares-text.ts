import { percent, type HostRow } from "@meridian/gslb/diagnosis";

/** Such as "eu 70%, us 30%". */
export function sharesText(shares: HostRow["shares"]): string {
  return (
    Object.entries(shares)
      .map(([name, share]) => `${name} ${percent(share)}`)
      .join(", ") || "-"
  );
}
