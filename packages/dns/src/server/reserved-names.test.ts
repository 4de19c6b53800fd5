import assert from "node:assert/strict";
import test from "node:test";
import { composeMessage, parseMessage } from "../message/message.ts";
import type { ReservedNames } from "../name/reserved-names.ts";
import {
  authorityOf,
  exchange,
  fixedRandom,
  frozenClock,
  loadZone,
  question,
} from "../testdata/case-zone.ts";
import { Zone } from "../zone/zone.ts";
import { AnswerCore } from "./answer-core.ts";
import type { Authority, AuthorityOptions } from "./authority.ts";

const { soa } = loadZone("$ORIGIN p.test.\n@ 5 SOA ns h 1 2 3 4 5\n@ 5 NS ns.example.\n");
const declared = { prefix: "own-", label: "_own" };
const labels = ["www", "localtargets-a", "_localtargets", "Own-a", "_own", "_owner"];

function serving(options: Partial<AuthorityOptions>, ofZone: { reservedNames?: ReservedNames }): Authority {
  const authority = authorityOf([], options);
  const zone = new Zone({ origin: "p.test", soa, nameServers: ["ns.example"], nameServerTtl: 5, ...ofZone });
  zone.replace(new Map([["*.p.test", [{ name: "*.p.test", type: "A", ttl: 5, data: ["192.0.2.1"] }]]]));
  authority.setZone(zone);
  return authority;
}

for (const [title, options, ofZone, expected] of [
  [
    "by default, an authority reserves the names of 0.2.0",
    {},
    {},
    { held: [0, 3, 0, 0, 0, 0], expired: [0, 2, 2, 0, 0, 0], notify: [0, 9] },
  ],
  [
    "an authority can reserve nothing",
    { reservedNames: {} },
    {},
    { held: [0, 0, 0, 0, 0, 0], expired: [0, 0, 0, 0, 0, 0], notify: [9, 9] },
  ],
  [
    "a zone's reserved names replace the authority's",
    {},
    { reservedNames: declared },
    { held: [0, 0, 0, 3, 0, 0], expired: [0, 0, 0, 2, 2, 0], notify: [9, 0] },
  ],
] as const)
  test(`${title}, in the main thread and from shared memory`, () => {
    const authority = serving(options, ofZone);
    const shared = structuredClone(authority.share());
    const worker = new AnswerCore(shared, { random: fixedRandom, clock: frozenClock, slot: 1 });
    const rcodes = (): readonly (readonly number[])[] =>
      [authority, worker].map((server) =>
        labels.map((label) => parseMessage(exchange(server, question(`${label}.p.test`, "A"))!).rcode),
      );
    assert.deepEqual(rcodes(), [expected.held, expected.held]);
    authority.lease?.renew(0);
    assert.deepEqual(rcodes(), [expected.expired, expected.expired]);
    const notify = ["_localtargets.p.test", "_own.p.test"].map((name) => {
      const message = composeMessage({ id: 7, opcode: 4, questions: [{ name, type: "SOA", class: 1 }] });
      return parseMessage(exchange(authority, message)!).rcode;
    });
    assert.deepEqual(notify, expected.notify);
  });
