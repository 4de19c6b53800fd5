import assert from "node:assert/strict";
import test from "node:test";
import { Simulation } from "@meridian/runtime/sim";
import * as fc from "fast-check";
import { secondsFromText } from "./file-record.ts";
import { WorkSlices } from "./work-slices.ts";
import { parseZoneFile, ZoneFileReader } from "./zone-file.ts";

const head = "$ORIGIN example.com.\n$TTL 1h\n@ IN SOA ns host ( 7 ; serial\n 2h 30m\n\t1w 5m )\n  NS ns\n";

function setsOf(text: string, origin?: string): string[] {
  const { zone, problems } = parseZoneFile(text, origin === undefined ? {} : { origin });
  assert.deepEqual(problems, undefined);
  return [...zone.recordSets()].map((set) => `${set.name} ${set.ttl} ${set.type} ${set.data.join(" | ")}`);
}

test("parses every syntax form of a master file", () => {
  const text = `${head}; a comment
ns      A 192.0.2.1
www  60 IN A 192.0.2.1
     IN 30 A 192.0.2.2   ; other order, other TTL
     AAAA 2001:db8::1
txt     TXT "a;b \\" (c)" d\\;e "" \\097
@       MX 10 mail
\t20    MX 20 mail.example.net.
a\\.b   A 192.0.2.3
*.wild  A 192.0.2.4
t       TYPE1234 \\# 3 (01
                02 03)
c       class1 CNAME @
$ORIGIN sub
x       A 192.0.2.5
$TTL 10
y.example.com. A 192.0.2.6
`;
  assert.deepEqual(
    setsOf(text),
    [
      "example.com 3600 SOA ns.example.com. host.example.com. 7 7200 1800 604800 300",
      "example.com 3600 NS ns.example.com.",
      "example.com 20 MX 10 mail.example.com. | 20 mail.example.net.",
      "a\\.b.example.com 3600 A 192.0.2.3",
      "c.example.com 3600 CNAME example.com.",
      "ns.example.com 3600 A 192.0.2.1",
      "x.sub.example.com 3600 A 192.0.2.5",
      "t.example.com 3600 TYPE1234 \\# 3 010203",
      'txt.example.com 3600 TXT "a;b \\" (c)" "d;e" "" "a"',
      "*.wild.example.com 3600 A 192.0.2.4",
      "www.example.com 30 A 192.0.2.1 | 192.0.2.2",
      "www.example.com 3600 AAAA 2001:db8::1",
      "y.example.com 10 A 192.0.2.6",
    ].sort((left, right) => order(left) - order(right)),
  );
  function order(line: string): number {
    const names = [
      "example.com",
      "a\\.b",
      "c",
      "ns",
      "sub",
      "x.sub",
      "t",
      "txt",
      "wild",
      "*.wild",
      "www",
      "y",
    ];
    return names.indexOf(line.split(" ")[0]!.replace(/\.example\.com$/, ""));
  }
});

test("loading keeps the file's serial, and addresses rotate", () => {
  const { zone } = parseZoneFile(`${head}ns A 192.0.2.1\nns A 192.0.2.2\n`);
  assert.equal(zone!.serial, 7);
  assert.deepEqual(zone!.recordSetsOf("ns.example.com")[0]!.policy, { kind: "rotate" });
});

test("without $TTL, an SOA without a TTL makes its minimum the default", () => {
  assert.deepEqual(setsOf("@ SOA a b 1 2 3 4 5\n@ NS a\nx 9 A 192.0.2.1\ny A 192.0.2.1\n", "z."), [
    "z 5 SOA a.z. b.z. 1 2 3 4 5",
    "z 5 NS a.z.",
    "x.z 9 A 192.0.2.1",
    "y.z 5 A 192.0.2.1",
  ]);
});

test("without $TTL, after an SOA with a TTL, the last explicit TTL applies", () => {
  const text = "@ 7 SOA a b 1 2 3 4 5\n@ NS a\nv 8 TXT a\nw A 192.0.2.1\nx 9 A 192.0.2.1\ny TXT a\n";
  assert.deepEqual(
    setsOf(text, "z.").map((line) => line.split(" ", 2).join(" ")),
    ["z 7", "z 7", "v.z 8", "w.z 8", "x.z 9", "y.z 9"],
  );
});

/** Lines after `head`, and the RRsets they add. */
const forms: readonly (readonly [string, ...string[]])[] = [
  ["@ 3600 SOA NS host 7 7200 1800 604800 300"],
  ["key. 0 ANY TSIG hmac-sha256. 1700000000 300 3 AQID 1 NOERROR 0"],
  ["other.org. A 192.0.2.1\n TXT a\nother.org. SOA a b 1 2 3 4 5"],
  ["pc [AGE:3600000] 60 A 192.0.2.1\n [AGE:1] 60 A 192.0.2.2", "pc 60 A 192.0.2.1 | 192.0.2.2"],
  ["a A 192.0.2.1\x1a", "a 3600 A 192.0.2.1"],
  ["\ufeffa A 192.0.2.1\r\n\x1a\r\n", "a 3600 A 192.0.2.1"],
  ["a\r TXT b\r c", 'a 3600 TXT "b" "c"'],
  ["m MX 1 x.\nm MX 1 X.", "m 3600 MX 1 X."],
  ["é TXT é", 'é 3600 TXT "é"'.replaceAll("é", "\\195\\169")],
  ["$GENERATE 1-5/4 h$ 60 A 192.0.2.${10}", "h1 60 A 192.0.2.11", "h5 60 A 192.0.2.15"],
  [
    '$GENERATE 26-26 ${0,5,n} TXT "${-1,3} ${0,4,X} ${0,0,o} $$ \\$"',
    'a.1.0 3600 TXT "025" "001A" "32" "$" "$"',
  ],
  [
    "a A 192.0.2.1\n$GENERATE 1-1 b$ MX 5 m$.\n TXT a",
    "a 3600 A 192.0.2.1",
    'a 3600 TXT "a"',
    "b1 3600 MX 5 m1.",
  ],
];
for (const [text, ...expected] of forms) {
  test(`${JSON.stringify(text)} loads`, () => {
    const sets = setsOf(head + text).map((line) => line.replace(".example.com ", " "));
    assert.deepEqual(sets.slice(2), expected);
  });
}

test("encodings and line endings make no difference, in chunks of any size", () => {
  const text = `${head}${"; padding\n".repeat(500)}t TXT "ü" ; ü\na A 192.0.2.1`;
  const utf16 = (content: string): Buffer => Buffer.from(content, "utf16le");
  const files = [
    ...[text, `\ufeff${text}`, text.replaceAll("\n", "\r\n"), text.replaceAll("\n", "\r")].map((each) =>
      Buffer.from(each),
    ),
    ...[utf16(text), utf16(`\ufeff${text}`), utf16(`\ufeff${text}`).swap16()],
  ];
  const txtOf = (bytes: Buffer, size: number): unknown => {
    const reader = new ZoneFileReader();
    for (let at = 0; at < bytes.length; at += size) reader.write(bytes.subarray(at, at + size));
    const { zone } = reader.end();
    assert.deepEqual(zone?.recordSetsOf("a.example.com")[0]?.data, ["192.0.2.1"]);
    return zone.recordSetsOf("t.example.com")[0]?.data;
  };
  for (const size of [1, 7, 1 << 20]) {
    for (const bytes of files) assert.deepEqual(txtOf(bytes, size), ['"\\195\\188"']);
    assert.deepEqual(txtOf(Buffer.from(text, "latin1"), size), ['"\\252"']);
  }
});

test("an owner that recurs many times gets all its records", () => {
  const lines = Array.from({ length: 200 }, (_, index) => `$GENERATE 1-2 h$ A 192.0.2.${index}\n`);
  const { zone } = parseZoneFile(head + lines.join(""));
  assert.equal(zone?.recordSetsOf("h2.example.com")[0]?.data.length, 200);
});

/** Reads 40,000 lines after `head`. Fails if their records are all buffered. */
async function readMany(lineOf: (index: number) => string) {
  const checkMemory = (zoneBytes: number, nextBytes: number): void =>
    assert.ok(zoneBytes + nextBytes < 7e6, `${zoneBytes} + ${nextBytes} bytes`);
  const chunks = async function* () {
    yield Buffer.from(`${head}ns A 192.0.2.53\n`);
    for (let first = 0; first < 40_000; first += 1_000)
      yield Buffer.from(Array.from({ length: 1_000 }, (_, at) => `${lineOf(first + at)}\n`).join(""));
  };
  const source = { path: "z", id: "z", size: 0, chunks, include: async () => "not found" };
  const { clock } = new Simulation({ seed: 1 }).node({ name: "server", addresses: ["10.0.0.1"] }).runtime;
  return new ZoneFileReader({ checkMemory }).read(source, new WorkSlices(clock));
}

const addressOf = (index: number): string => `10.0.${index >> 8}.${index & 255}`;

test("a huge record set is reported with its line, or ignored outside the zone, without being buffered", async () => {
  const message = "the record set exceeds the limit of 65000 bytes; use fewer or shorter records";
  for (const owner of ["h", "@"]) {
    const { problems } = await readMany((index) => `${owner} A ${addressOf(index)}`);
    assert.deepEqual(problems, [{ line: 8, message }]);
  }
  const { warnings } = await readMany((index) => `h.example.org. A ${addressOf(index)}`);
  assert.match(warnings![0]!.message, /is not in the zone/);
});

test("repeated records are not buffered, whether or not they are consecutive", async () => {
  const consecutive = await readMany((index) => `h A ${addressOf(index % 4_000)}`);
  assert.equal(consecutive.zone?.recordSetsOf("h.example.com")[0]?.data.length, 4_000);
  const { zone } = await readMany((index) => `${index % 2 ? "@" : "h"} A ${addressOf(index % 200)}`);
  assert.deepEqual(
    ["h.example.com", "example.com"].map((name) => zone?.recordSetsOf(name).at(-1)?.data.length),
    [100, 100],
  );
});

/** Lines after `head` and an address for its name server, and the one warning they cause. */
const warned: readonly (readonly [string, number?, RegExp?])[] = [
  ["@ NS ns2", 8, /ns2.example.com has no address/],
  ["@ NS ns2\nns2 CNAME ns", 8, /is a CNAME/],
  ["@ NS a.b\n* A 192.0.2.1"],
  ["@ NS a.b\n* A 192.0.2.1\nb TXT a", 8, /has no address/],
  ["@ NS ns.sub\nsub NS ns.example.net."],
  ["sub NS ns.sub", 8, /glue/],
  ["sub NS ns.sub\nNS.sub AAAA 2001:db8::1"],
  ["other.org. A 192.0.2.1\n TXT a", 8, /not in the zone example.com and is ignored/],
  ["a 60 A 192.0.2.1\na 90 A 192.0.2.2", 9, /all get 60/],
  ["a 60 TXT a\nb TXT a\na 30 TXT b", 10, /all get 30/],
  ["www.example.com A 192.0.2.1", 8, /no trailing dot/],
  ["www CNAME Example.com", 8, /no trailing dot/],
  ["notexample.com A 192.0.2.1"],
  ["\\052.example.com. A 192.0.2.1", 8, /Route 53/],
  ["a TXT “b c”", 8, /U\+201C/],
  ["$TTL 1h 30m", 8, /is ignored/],
];
for (const [text, line, message] of warned) {
  test(`${JSON.stringify(text)} loads with ${message ?? "no warning"}`, () => {
    const { warnings } = parseZoneFile(`${head}ns A 192.0.2.53\n${text}\n`);
    assert.deepEqual(
      warnings?.map((warning) => warning.line),
      line === undefined ? [] : [line],
    );
    if (message !== undefined) assert.match(warnings[0]!.message, message);
  });
}

test("parses durations with units", () => {
  assert.deepEqual(["0", "90", "1m30s", "1W2d3H", "2x", "", "1h-", "99999999999"].map(secondsFromText), [
    0,
    90,
    90,
    604_800 + 172_800 + 10_800,
    undefined,
    undefined,
    undefined,
    undefined,
  ]);
});

/** Zone file lines for a name with `count` record types. */
function types(name: string, count: number): string {
  return Array.from({ length: count }, (_, index) => `${name} TYPE${1_000 + index} \\# 1 00\n`).join("");
}

/** Files with one error each, with the expected line and message. */
const faults: readonly (readonly [string, number, RegExp])[] = [
  [`${head}ns A 192.0.2.256\n`, 7, /not an IPv4 address/],
  [`${head}\n\nns 1 IN A\n`, 9, /missing/],
  [`${head}ns FOO bar\n`, 7, /TYPEnnn/],
  [`${head}ns CH A 192.0.2.1\n`, 7, /class CH/],
  [`${head}c CNAME a\nd A 192.0.2.1\nc A 192.0.2.1\n`, 7, /CNAME cannot coexist/],
  [`${head}@ CNAME a\n`, 7, /apex cannot be a CNAME/],
  [`${head}$INCLUDE other.zone\n`, 7, /\$INCLUDE/],
  [`${head}$GENERATE 250-300 a$ A 192.0.2.$\n`, 7, /"192.0.2.256" is not an IPv4/],
  [`${head}$GENERATE 9-1 a$ A 192.0.2.$\n`, 7, /range "9-1"/],
  [`${head}$GENERATE 1-9/0 a$ A 192.0.2.$\n`, 7, /range/],
  [`${head}$GENERATE 1-9 a\${0,999} A 192.0.2.$\n`, 7, /modifier/],
  [`${head}$GENERATE 0-2147483647 a$ A 192.0.2.1\n`, 7, /limit of 262144/],
  [`${head}$GENERATE 1-9 a$ TXT a\n$GENERATE 1-262140 b$ TXT a\n`, 8, /limit of 262144/],
  [`${head}$GENERATE 1-9999 ${"a.".repeat(99)}$ TXT a\n`, 7, /limit of 262144/],
  [`${head}$GENERATE 1-99999 a$ TXT ${"x".repeat(200)}\n`, 7, /limit of 16 MiB/],
  [`${head}$GENERATE 1-3000 a$ WKS "192.0.2.1 6 65535"\n`, 7, /WKS and NXT .* 16 MiB/],
  // Each record has 8,193 octets, so the 2,048th exceeds the limit.
  [head + "a NXT . TYPE65535\n".repeat(3_000), 2_054, /16 MiB of RDATA/],
  [`${head}$GENERATE 1-9 a$ TXT a\n$GENERATE 1-9 a$ CNAME b\n`, 8, /CNAME cannot coexist/],
  [`${head}c CNAME a\na..b A 192.0.2.1\n TXT a\n`, 8, /empty label/],
  [`${head}x MX\n 10\n mail\n`, 7, /incomplete/],
  [`${head}x TXT ( "a )\ny TXT a\n`, 7, /unterminated quoted string/],
  [`${head}# note\n`, 7, /comments start with ;/],
  [`${head} www A 192.0.2.1\n`, 7, /remove the indentation/],
  [`${head}www 1h30 A 192.0.2.1\n`, 7, /"1h30" is not a TTL/],
  [`${head}www 192.0.2.1\n`, 7, /has no type/],
  [`${head}www\u00a0 A 192.0.2.1\n`, 7, /U\+00A0/],
  [`${head}@ 60 AWS ALIAS A lb.example.net. Z1 false\n`, 7, /provider/],
  [`${head}@ 0 WINS L2 C900 ( 192.0.2.1 )\n`, 7, /Windows/],
  [`${head}sub SOA a b 1 2 3 4 5\n`, 7, /only at the zone apex/],
  ["\0\0\0\x02\n\x01 \x02\n", 1, /NUL byte/],
  ["Exported zone\nname,type\n", 1, /is a zone file/],
  [`${head}$FOO\n`, 7, /unknown directive/],
  [`${head}$TTL soon\n`, 7, /\$TTL needs/],
  [`${head}x TXT "open\n`, 7, /unterminated quoted string/],
  [`${head}x TXT ( "a"\n`, 7, /unmatched \(/],
  [`${head}x A 192.0.2.1 )\n`, 7, /unmatched \)/],
  [`${head}x TXT "${"x".repeat(256)}"\n`, 7, /longer than 255/],
  [`${head}x 3000000000 A 192.0.2.1\n`, 7, /TTL 3000000000/],
  [`${head}${"x".repeat(64)} A 192.0.2.1\n`, 7, /longer than 63/],
  [`${head}x TYPE5 \\# 2 01\n`, 7, /2 bytes but 1/],
  [`${head}@ SOA a b 1 2 3 4 5\n`, 7, /already/],
  [`${head}${types("x", 257)}`, 263, /at most 256 record types/],
  [`${head}${types("x", 200)}y A 192.0.2.1\n${types("x", 257)}`, 464, /at most 256 record types/],
  ["@ A 192.0.2.1\nb A 192.0.2.1\n", 1, /no origin/],
  ["$ORIGIN a.\nx A 192.0.2.1\n", 0, /no SOA/],
  ["$ORIGIN a.\n@ SOA a b 1 2 3 4 5\n", 0, /no NS/],
  [" A 192.0.2.1\n", 1, /no owner/],
  ["", 0, /no SOA/],
];
for (const [text, line, message] of faults) {
  test(`reports ${message} at line ${line}`, () => {
    const { problems } = parseZoneFile(text);
    assert.deepEqual(
      problems?.map((problem) => problem.line),
      [line],
      JSON.stringify(problems),
    );
    assert.match(problems[0]!.message, message);
  });
}

test("reports all errors at once, in line order", () => {
  const { problems } = parseZoneFile(`${head}a A 1\nb A 192.0.2.1\nc A 2\nd MX x\n`);
  assert.deepEqual(
    problems!.map((problem) => problem.line),
    [7, 9, 10],
  );
  const { problems: ofTheSoa } = parseZoneFile("@ 60 SOA a b 1 2\n", { origin: "z" });
  assert.deepEqual(
    ofTheSoa!.map((problem) => problem.line),
    [1],
    "a faulty SOA is not also reported as missing",
  );
});

test("an SOA of another zone is one error, which names a missing trailing dot", () => {
  const rest = "SOA a. b. 1 2 3 4 5\nz.org. NS a.\nwww.z.org. A 192.0.2.1\n";
  const dot = '"z.org" has no trailing dot, so it means z.org.z.org; write "z.org."';
  for (const [start, message] of [
    ["z.net.", "the SOA owner z.net does not match the zone origin z.org; correct one of them"],
    ["z.org", dot],
    ["$ORIGIN z.org\n@", dot],
  ])
    assert.deepEqual(parseZoneFile(`${start} ${rest}`, { origin: "z.org" }).problems, [{ line: 1, message }]);
});

test("property: any text yields a zone or problems, and never throws", async () => {
  const piece = fc.oneof(
    fc.constantFrom(
      "@",
      "$ORIGIN",
      "$TTL",
      "$GENERATE 1-3",
      "${1,2,n}",
      "LOC",
      "SOA",
      "NS",
      "A",
      "IN",
      "(",
      ")",
      '"',
      "\\",
      ";",
      "\n",
      " ",
      "1h",
      "\\#",
      "x.",
      "192.0.2.1",
      "*",
    ),
    fc.string({ unit: "binary", maxLength: 5 }),
  );
  await fc.assert(
    fc.property(fc.array(piece, { maxLength: 40 }), (pieces) => {
      const result = parseZoneFile(head + pieces.join(" "));
      assert.ok(result.zone !== undefined || result.problems.length > 0);
    }),
    { numRuns: 1_000 },
  );
});
