import assert from "node:assert/strict";
import { parseZoneFile } from "@meridian/dns";

/**
 * Any text must yield either a zone or a list of problems with line numbers. A parsed zone must accept its own records
 * again.
 */
export function fuzz(given: Uint8Array): void {
  const text = Buffer.from(given).toString("utf8");
  const { zone, problems } = parseZoneFile(text, { origin: "p.test" });
  if (zone === undefined) {
    assert.ok(problems.length > 0);
    const lines = text.split(/[\r\n]/).length;
    for (const { line } of problems) assert.ok(line >= 0 && line <= lines, `line ${line} of ${lines}`);
    return;
  }
  const sets = [...zone.recordSets()].filter(
    ({ type, name }) => name !== zone.origin || !/^(SOA|NS)$/.test(type),
  );
  const byOwner = new Map<string, typeof sets>();
  for (const set of sets) byOwner.set(set.name, [...(byOwner.get(set.name) ?? []), set]);
  assert.equal(zone.replace(byOwner), false, "reloading its own records changed the zone");
}
