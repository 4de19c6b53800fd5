import assert from "node:assert/strict";
import { test } from "node:test";
import { AnswerTree, hostId } from "./answer-tree.ts";
import { heldAnswer, isNxdomain, staticAnswer } from "./host-answer.ts";

test("host IDs and digests keep the values that peers compare", () => {
  const tree = new AnswerTree();
  tree.set("app.example.com", staticAnswer);
  assert.deepEqual([hostId("app.example.com"), tree.digest("")], ["502pgadh0kfg", 3045122660]);
});

test("a wildcard covers all names below its parent, except itself", () => {
  const tree = new AnswerTree();
  const hosts = ["a.test", "*.a.test", "b.a.test", "*.b.a.test", "c.b.a.test", "b.xa.test"];
  const covered = () => hosts.filter((host) => !isNxdomain(host, "test", (name) => tree.has(name)));
  tree.set("*.a.test", heldAnswer);
  assert.deepEqual(covered(), ["b.a.test", "*.b.a.test", "c.b.a.test"]);
  tree.set("*.a.test", undefined);
  assert.deepEqual(covered(), []);
});
