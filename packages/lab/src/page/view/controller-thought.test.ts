import assert from "node:assert/strict";
import { test } from "node:test";
import type { LabState } from "../../lab-state.ts";
import { english } from "../text/english.ts";
import { japanese } from "../text/japanese.ts";
import { controllerThought } from "./controller-thought.ts";

interface Case {
  readonly name: string;
  readonly running?: false;
  readonly seen: number | null;
  readonly pods: number;
  readonly behind: number;
  readonly stale: boolean;
  readonly english: string;
}

const cases: readonly Case[] = [
  {
    name: "stopped",
    running: false,
    seen: 3,
    pods: 3,
    behind: 0,
    stale: false,
    english: "The controller is not running.",
  },
  {
    name: "just started",
    seen: null,
    pods: 3,
    behind: 0,
    stale: false,
    english: "Waiting for the first reconcile.",
  },
  {
    name: "right",
    seen: 3,
    pods: 3,
    behind: 0,
    stale: false,
    english:
      "It counts 3 Pods in copy-1 (version 6) and wants 3, so it does nothing. Its cache is up to date.",
  },
  {
    name: "idle although Pods are missing",
    seen: 3,
    pods: 1,
    behind: 2,
    stale: true,
    english:
      "It counts 3 Pods in copy-1 (version 6) and wants 3, so it does nothing. Its cache is 2 versions behind: the server has 1 Pod.",
  },
  {
    name: "creating a Pod although there are enough",
    seen: 2,
    pods: 3,
    behind: 1,
    stale: true,
    english:
      "It counts 2 Pods in copy-1 (version 6) and wants 3, so it creates one. Its cache is 1 version behind: the server has 3 Pods.",
  },
  {
    name: "stale at the latest version",
    seen: 4,
    pods: 3,
    behind: 0,
    stale: true,
    english:
      "It counts 4 Pods in copy-1 (version 6) and wants 3, so it deletes one. Its cache is out of sync: the server has 3 Pods.",
  },
];

for (const { behind, english: expected, name, pods, running = true, seen, stale } of cases) {
  test(`the controller's assessment: ${name}`, () => {
    const thought = controllerThought({
      controller: {
        running,
        copy: "copy-1",
        desired: 3,
        counts: 1,
        writes: 0,
        refusals: 0,
        last: seen === null ? null : { seen, version: 6, behind: 0 },
      },
      copies: [{ name: "copy-1", behind, stale }],
      truth: { pods: Array.from({ length: pods }) },
    } as unknown as LabState);
    assert.equal(english.thought(thought), expected);
    assert.match(japanese.thought(thought), /。$/);
  });
}
