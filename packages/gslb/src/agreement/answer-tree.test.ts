import assert from "node:assert/strict";
import { test } from "node:test";
import { AnswerTree, hostId } from "./answer-tree.ts";
import { staticAnswer } from "./host-answer.ts";

test("host IDs and digests keep the values that peers compare", () => {
  const tree = new AnswerTree();
  tree.set("app.example.com", staticAnswer);
  assert.deepEqual([hostId("app.example.com"), tree.digest("")], ["502pgadh0kfg", 3045122660]);
});
