import assert from "node:assert/strict";
import { test } from "node:test";
import { decideMigration, type MigrationFacts } from "./migration-step.ts";

const same = { differences: [] };
const other = { differences: ["spec.strategy"] };
const facts = { key: "shop/app", isDeleting: false, isRequested: false, isMigrated: false };

/** The expected finalizer, actions and event for each row of k8gb's decision table, and for cases that it omits. */
const rows: readonly (readonly [string, Partial<MigrationFacts>, string])[] = [
  ["neither label", {}, "drop LegacyDeprecated"],
  ["requested, no successor", { isRequested: true }, "keep create"],
  [
    "requested, a matching successor",
    { isRequested: true, successor: same },
    "keep hand-over mark LegacyMigrated",
  ],
  [
    "requested, a differing successor",
    { isRequested: true, successor: other },
    "keep hand-over mark LegacyIgnored",
  ],
  ["done", { isRequested: true, isMigrated: true, successor: same }, "keep hand-over LegacyIgnored"],
  ["done without a request", { isMigrated: true, successor: other }, "keep hand-over LegacyIgnored"],
  [
    "done, no successor: none is created",
    { isRequested: true, isMigrated: true },
    "keep hand-over LegacyIgnored",
  ],
  ["no label, a successor: no finalizer is added", { successor: other }, "drop hand-over LegacyIgnored"],
  ["deleting, migrated", { isDeleting: true, isMigrated: true, successor: same }, "drop hand-over"],
  ["deleting, migrated, no successor", { isDeleting: true, isMigrated: true }, "drop hand-over"],
  ["deleting, a successor", { isDeleting: true, isRequested: true, successor: other }, "drop hand-over"],
  ["deleting, never migrated", { isDeleting: true }, "drop"],
  ["deleting, only requested", { isDeleting: true, isRequested: true }, "drop"],
];

for (const [name, given, expected] of rows)
  test(`migration decisions: ${name}`, () => {
    const step = decideMigration({ ...facts, ...given });
    const did = [
      step.finalizer,
      ...(step.creates ? ["create"] : []),
      ...(step.handsOver ? ["hand-over"] : []),
      ...(step.marksMigrated ? ["mark"] : []),
      ...(step.event === undefined ? [] : [step.event.note.reason]),
    ];
    assert.equal(did.join(" "), expected);
  });

test("each event names the Gslb, and what to do", () => {
  const message = (given: Partial<MigrationFacts>): string =>
    decideMigration({ ...facts, ...given }).event?.note.message ?? "";
  assert.match(message({}), /shop\/app .*k8gb\.absa\.oss; .*label it k8gb\.io\/migration-requested=true/);
  assert.match(
    message({ isRequested: true, successor: same }),
    /migrated to k8gb\.io Gslb shop\/app; edit that Gslb/,
  );
  assert.match(
    message({ isRequested: true, successor: other }),
    /already exists and differs in spec\.strategy/,
  );
  assert.match(message({ isMigrated: true, successor: same }), /ignored.*edit k8gb\.io Gslb shop\/app/);
  assert.match(message({ isMigrated: true }), /its hosts are not load balanced.*remove the label/);
});
