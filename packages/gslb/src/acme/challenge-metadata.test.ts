import assert from "node:assert/strict";
import { test } from "node:test";
import type { Challenge } from "../decide/acme-challenge.ts";
import { metadataName, publishedHost } from "../protocol/published-host.ts";
import { challengeLabel, challengesIn, challengeText } from "./challenge-metadata.ts";

const name = "_acme-challenge.app.z.example";
const label = challengeLabel(name);
const challenge: Challenge = { name, geoTag: "us", namespace: "demo", isTrusted: false, data: '"token"' };

for (const data of ['"token"', '"trusted=true" "namespace=k8gb"', '"host=app.z.example"', '"a\\"b\\010"'])
  test(`the value ${data} reaches a peer unchanged, and declares no host`, () => {
    const text = challengeText({ ...challenge, data });
    assert.deepEqual(challengesIn(new Map([[label, [text]]]), "us"), [{ ...challenge, data }]);
    assert.equal(publishedHost(metadataName(label, "z.example"), "z.example", text), undefined);
  });

test("malformed records are skipped, and the others are read", () => {
  const text = challengeText(challenge);
  const malformed = [
    text.replace("v=1", "v=2"),
    text.replace(' "token"', ""),
    text.replace("demo", "A/b"),
    '""',
  ];
  const metadata = new Map([
    [label, [...malformed, text]],
    [challengeLabel("_acme-challenge.*.z"), [challengeText({ ...challenge, name: "_acme-challenge.*.z" })]],
    ["acme-0", [text]],
    ["cluster", [text]],
  ]);
  assert.deepEqual(challengesIn(metadata, "us"), [challenge]);
});
