import { printable } from "@meridian/runtime/internal";

/** Formats rows as aligned columns, without trailing spaces. */
export function textTable(cells: readonly (readonly string[])[], indent: string): readonly string[] {
  // Escaped first, because an escape is wider than its character.
  const rows = cells.map((row) => row.map(printable));
  const widths = rows.reduce<number[]>((all, row) => {
    row.forEach((cell, at) => (all[at] = Math.max(all[at] ?? 0, cell.length)));
    return all;
  }, []);
  return rows.map((row) =>
    `${indent}${row.map((cell, at) => cell.padEnd(widths[at] ?? 0)).join("  ")}`.trimEnd(),
  );
}
