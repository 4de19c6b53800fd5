import assert from "node:assert/strict";
import test from "node:test";
import * as fc from "fast-check";
import { DnsError } from "../dns-error.ts";
import { concat, hex } from "../testdata/case-zone.ts";
import { foldTypeText, typeFromText } from "./codes.ts";
import { composeMessage, parseMessage, type MessageRecord } from "./message.ts";
import { rdataFromText, rdataToText } from "./rdata.ts";
import { octetsToQuotedText, textToTxtData } from "./rdata-text.ts";

/** Type, input text, wire format, and the output text if it differs from the input. */
const rdataCases: readonly (readonly [type: string, text: string, wire: string, out?: string])[] = [
  ["A", "192.0.2.1", "c0000201"],
  ["AAAA", "2001:DB8:0:0:1:0:0:1", "20010db8000000000001000000000001", "2001:db8::1:0:0:1"],
  ["AAAA", "::ffff:192.0.2.1", "00000000000000000000ffffc0000201", "::ffff:c000:201"],
  ["AAAA", "::", "00".repeat(16)],
  ["NS", "ns.example.", "026e73076578616d706c6500"],
  ["CNAME", ".", "00"],
  ["SOA", "a. b. 4294967295 1 2 3 4", "016100 016200 ffffffff 00000001 00000002 00000003 00000004"],
  ["MX", "10 m.", "000a 016d00"],
  ["TXT", '"a b" c "" "\\"\\\\\\001"', "03612062 0163 00 03225c01", '"a b" "c" "" "\\"\\\\\\001"'],
  ["SRV", "1 2 443 x.", "0001 0002 01bb 017800"],
  ["PTR", "x.", "017800"],
  ["CAA", '128 issue "ca.example; a=b"', "80 05 6973737565 63612e6578616d706c653b20613d62"],
  ["DNAME", "x.", "017800"],
  ["DS", "60485 5 1 2BB1 83AF", "ec45 05 01 2bb183af", "60485 5 1 2bb183af"],
  ["DNSKEY", "256 3 13 AQID", "0100 03 0d 010203"],
  ["TLSA", "3 1 1 0a0b", "030101 0a0b"],
  ["SSHFP", "4 2 ff", "0402ff"],
  ["NAPTR", '1 2 "u" "sip+E2U" "!^.*$!x!" .', "0001 0002 0175 077369702b453255 08215e2e2a24217821 00"],
  ["NSEC", "b. A MX RRSIG NSEC CAA", "016200 0006 400100000003 0101 40"],
  [
    "RRSIG",
    "A 13 2 60 20300101000000 20291231000000 5 p. AQID",
    "0001 0d 02 0000003c 70dbd880 70da8700 0005 017000 010203",
  ],
  [
    "HTTPS",
    "1 . alpn=h2,h3 port=8443",
    "0001 00 0001 0006 026832026833 0003 0002 20fb",
    '1 . alpn="h2,h3" port=8443',
  ],
  [
    "SVCB",
    '16 x. port=53 mandatory=port key667="\\001"',
    "0010 017800 0000 0002 0003 0003 0002 0035 029b 0001 01",
    '16 x. mandatory=port port=53 key667="\\001"',
  ],
  [
    "SVCB",
    "1 x. ipv4hint=192.0.2.1,192.0.2.2 ipv6hint=2001:db8::1",
    "0001 017800 0004 0008 c0000201c0000202 0006 0010 20010db8000000000000000000000001",
  ],
  ["SVCB", "0 x.", "0000 017800"],
  ["TYPE666", "\\# 3 010203", "010203"],
  ["TYPE666", "\\# 0", ""],
  ["A", "\\# 4 c0000201", "c0000201", "192.0.2.1"],
  // An empty digest has no presentation format, so the generic RFC 3597 form is used.
  ["DS", "\\# 4 00010d02", "00010d02"],
  ["OPENPGPKEY", "\\# 0", ""],
  ["DS", "1 RSASHA256 SHA-256 ab", "0001 08 02 ab", "1 8 2 ab"],
  ["CERT", "PGP 0 0 AQID", "0003 0000 00 010203", "3 0 0 AQID"],
  // Uncommon types are read in their own format, written in the generic one, and not validated in it.
  [
    "LOC",
    "0 0 1.5 N 0 W -1m 25m",
    "00 23 16 13 800005dc 80000000 0098961c",
    "\\# 16 00231613800005dc800000000098961c",
  ],
  ["LOC", "\\# 1 07", "07"],
  ["APL", "!1:192.0.2.0/24", "0001 18 83 c00002", "\\# 7 00011883c00002"],
  ["EUI48", "00-00-5e-00-53-2a", "00005e00532a", "\\# 6 00005e00532a"],
];
for (const [type, text, wire, out] of rdataCases) {
  test(`${type} ${text} encodes to ${wire} and decodes again`, () => {
    const rdata = rdataFromText(typeFromText(type), text);
    assert.deepEqual(rdata, hex(wire));
    assert.equal(rdataToText(typeFromText(type), rdata), out ?? text);
  });
}

const badRdata: readonly (readonly [type: string, text: string, message: RegExp])[] = [
  ["A", "192.0.2", /not an IPv4/],
  ["A", "192.0.2.01", /not an IPv4/],
  ["A", "192.0.2.1 x", /too many fields/],
  ["A", "", /is missing/],
  ["AAAA", "1::2::3", /not an IPv6/],
  ["AAAA", "1:2:3:4:5:6:7", /not an IPv6/],
  ["MX", "65536 x.", /integer from 0 to 65535/],
  ["MX", "x.", /integer/],
  ["TXT", `"${"x".repeat(256)}"`, /longer than 255/],
  ["TXT", '"open', /unterminated quoted string/],
  ["CAA", '0 is-sue "x"', /not a CAA tag/],
  ["SVCB", "1 . foo=1", /keyNNN/],
  ["SVCB", "1 . port=1 port=2", /duplicate parameter/],
  ["SVCB", "1 . mandatory=alpn", /invalid key alpn in mandatory/],
  ["HTTPS", "1 . ipv4hint=::1", /not a valid ipv4hint address/],
  ["LOC", "90 1 N 0 E 0m", /"90 1 N" is not an angle/],
  ["LOC", "1 2 3 E 0 N 0m", /is not an angle/],
  ["LOC", "1 N 2 E", /altitude is missing/],
  ["LOC", "1 N 2 E 3ft", /is not a length/],
  ["APL", "1:192.0.2.0/33", /not an address prefix/],
  ["IPSECKEY", "1 4 2 . AQID", /from 0 to 3/],
  ["EUI48", "00:00:5e:00:53:2a", /such as 00-00/],
  ["DNSKEY", "256 3 ROT13 AQID", /known mnemonic/],
  ["TYPE666", "abc", /\\# length hex/],
  ["TYPE666", "\\# 2 01", /2 bytes but 1/],
  ["A", "\\# 3 010203", /not valid for type A/],
  ["NSEC", "\\# 7 00 000140 000140", /not valid for type NSEC|bitmap/],
  ["NSEC", "\\# 7 00 010140 000140", /not valid for type NSEC|bitmap/],
  ["MINFO", `\\# 17 ${"0161".repeat(7)}00 c00c`, /not valid for type MINFO/],
  ["NSEC", "\\# 3 00 0000", /not valid for type NSEC|bitmap/],
  ["NS", "a..b.", /empty label/],
];
for (const [type, text, message] of badRdata) {
  test(`${type} ${text} is rejected`, () => {
    assert.throws(
      () => rdataFromText(typeFromText(type), text),
      (error) => error instanceof DnsError && message.test(error.message),
    );
  });
}

const typesWithFields = [
  "A NS SOA HINFO MINFO MX TXT RP AAAA SRV NAPTR CERT DNAME DS SSHFP RRSIG NSEC DNSKEY DHCID TLSA CDS CDNSKEY",
  "OPENPGPKEY CSYNC ZONEMD SVCB HTTPS URI CAA TYPE65000",
].flatMap((types) => types.split(" "));

test("normalizes TYPEnnn to the type's mnemonic", () => {
  const folded = ["a", "TYPE1", "type0028", "TYPE5", "TYPE65400", "TYPE0"].map(foldTypeText);
  assert.deepEqual(folded, ["A", "A", "AAAA", "CNAME", "TYPE65400", "TYPE0"]);
  for (const text of ["", "TYPE", "TYPE65536", "TYPE-1", "NOPE"])
    assert.throws(() => foldTypeText(text), { code: "BadRecord" });
});

test("property: any valid RDATA round-trips through presentation format", async () => {
  const names = ["00", "0161 00", "03 2e5c22 00", "01 40 02 ff00 00"].map(hex);
  const piece = fc.oneof(
    fc.uint8Array({ maxLength: 5 }),
    fc.constantFrom(...names),
    fc.integer({ min: 0, max: 8 }).map((key) => Uint8Array.of(0, key)),
    fc.string({ maxLength: 4 }).map((text) => {
      const octets = new TextEncoder().encode(text);
      return Uint8Array.of(octets.length, ...octets);
    }),
  );
  const octets = fc
    .array(piece, { maxLength: 7 })
    .map((pieces) => Uint8Array.from(pieces.flatMap((part) => [...part])));
  let read = 0;
  await fc.assert(
    fc.property(fc.constantFrom(...typesWithFields), octets, (name, rdata) => {
      const type = typeFromText(name);
      let text: string;
      try {
        text = rdataToText(type, rdata);
      } catch (error) {
        assert.ok(error instanceof DnsError, String(error));
        return;
      }
      read++;
      assert.deepEqual(rdataFromText(type, text), rdata, text);
    }),
    {
      numRuns: 20_000,
      examples: [
        ["CAA", hex("00 00")],
        ["TLSA", hex("010203")],
      ],
    },
  );
  assert.ok(read > 1_000, `only ${read} of the octets were data of their type`);
});

test("property: parsing any text as RDATA terminates, and succeeds or throws DnsError", async () => {
  const type = fc.constantFrom("A", "MX", "TXT", "SOA", "CAA", "HTTPS", "NSEC", "TYPE9");
  const text = fc.oneof(
    fc.string({ unit: "binary" }),
    fc.constantFrom("\f", "\v", "\u00a0", "a\u2003b", "\\", "1 . alpn=\\"),
  );
  await fc.assert(
    fc.property(type, text, (name, data) => {
      try {
        rdataFromText(typeFromText(name), data);
      } catch (error) {
        if (!(error instanceof DnsError)) throw error;
      }
    }),
    { numRuns: 2_000 },
  );
});

test("textToTxtData splits text into strings of at most 255 octets", () => {
  assert.equal(textToTxtData('say "hi" \\ now'), '"say \\"hi\\" \\\\ now"');
  assert.equal(textToTxtData(""), '""');
  const rdata = rdataFromText(16, textToTxtData("x".repeat(600)));
  assert.deepEqual([rdata[0], rdata[256], rdata[512], rdata.length], [255, 255, 90, 603]);
});

test("names are compressed only where RFC 3597 allows it", () => {
  const record = (type: string, data: string): MessageRecord => ({
    name: "a.example",
    type,
    class: 1,
    ttl: 1,
    data,
  });
  const octets = composeMessage({
    answers: [record("NS", "ns.example."), record("SRV", "1 2 3 ns.example.")],
  });
  assert.equal(octets.length, 12 + (11 + 10 + 2 + 3) + (2 + 10 + 6 + 12));
  assert.equal(parseMessage(octets).answers[1]!.data, "1 2 3 ns.example.");
});

const hostile: readonly (readonly [string, string])[] = [
  ["a pointer to itself", "0000 8000 0001 0000 0000 0000 c00c 0001 0001"],
  ["a pointer forward", "0000 8000 0001 0000 0000 0000 c00e 00 0001 0001"],
  ["a pointer into the header", "0000 8000 0001 0000 0000 0000 c000 0001 0001"],
  ["a pointer into its own labels", "0000 8000 0001 0000 0000 0000 0161 c00c 0001 0001"],
  ["a reserved label type", "0000 8000 0001 0000 0000 0000 80 00 0001 0001"],
  ["a truncated name", "0000 8000 0001 0000 0000 0000 05 61"],
  ["counts without records", "0000 8000 ffff ffff ffff ffff"],
  [
    "a character string longer than its record",
    "0000 8000 0000 0001 0000 0000 00 0010 0001 00000000 0003 ff6161",
  ],
  ["an OPT in the answer section", "0000 8000 0000 0001 0000 0000 00 0029 0001 00000000 0000"],
  ["an A record of five octets", "0000 8000 0000 0001 0000 0000 00 0001 0001 00000000 0005 0102030405"],
];
for (const [name, octets] of hostile) {
  test(`${name} is rejected`, () => {
    assert.throws(() => parseMessage(hex(octets)), { code: "BadMessage" });
  });
}

test("follows pointers to pointers, and rejects a 4,000-record pointer chain", () => {
  // The question is `a.`, and each record's owner is a pointer to the previous owner.
  const parts = [hex("0000 8000 0001 0fa0 0000 0000 0161 00 0001 0001")];
  let at = 12;
  for (let index = 0; index < 4000; index++) {
    parts.push(Uint8Array.from([0xc0 | (at >>> 8), at & 0xff, 0, 1, 0, 1, 0, 0, 0, 0, 0, 0]));
    at = Math.min(0x3fff, 19 + 12 * index);
  }
  assert.throws(() => parseMessage(concat(...parts)), { code: "BadMessage" });
  const two = hex(
    "0000 8000 0001 0002 0000 0000 0161 00 0001 0001 c00c 0001 0001 00000000 0004 01020304 c013 0001 0001 00000000 0004 01020304",
  );
  assert.deepEqual(
    parseMessage(two).answers.map((record) => record.name),
    ["a", "a"],
  );
});

test("a name can have 128 compression pointers, and no more", () => {
  const chained = (count: number) => {
    const records = Array.from({ length: count }, (_, index) => {
      const at = index === 0 ? 12 : 7 + 12 * index;
      return Uint8Array.of(0xc0 | (at >>> 8), at & 0xff, 0xff, 0, 0, 1, 0, 0, 0, 0, 0, 0);
    });
    return concat(hex(`0000 8000 0001 00${count.toString(16)} 0000 0000 0161 00 0001 0001`), ...records);
  };
  assert.equal(parseMessage(chained(128)).answers.at(-1)!.name, "a");
  assert.throws(() => parseMessage(chained(129)), /over 128 compression pointers/);
});

test("property: parsing any bytes returns a message or throws DnsError", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 300 }), (octets) => {
      try {
        parseMessage(octets);
      } catch (error) {
        if (!(error instanceof DnsError)) throw error;
      }
    }),
    { numRuns: 2_000 },
  );
});

test("compression keeps the case of each name", () => {
  const answers = [{ name: "a", type: "MX", class: 1, ttl: 5, data: "0 A." }];
  const parsed = parseMessage(
    composeMessage({ id: 1, questions: [{ name: "a", type: "A", class: 1 }], answers }),
  );
  assert.deepEqual(parsed.answers, answers);
});

test("property: composed messages round-trip through the parser", async () => {
  const label = fc.stringMatching(/^[a-zA-Z0-9_*-]{1,20}$/);
  const name = fc.array(label, { minLength: 1, maxLength: 5 }).map((labels) => labels.join("."));
  const data = fc.oneof(
    fc.tuple(fc.constant("A"), fc.ipV4()),
    fc.tuple(
      fc.constant("NS"),
      name.map((text) => `${text}.`),
    ),
    fc.tuple(
      fc.constant("MX"),
      fc.tuple(fc.nat(65535), name).map(([preference, text]) => `${preference} ${text}.`),
    ),
    fc.tuple(fc.constant("TXT"), fc.string({ unit: "binary", maxLength: 400 }).map(textToTxtData)),
    fc.tuple(
      fc.constant("SRV"),
      name.map((text) => `1 2 3 ${text}.`),
    ),
    fc.tuple(
      fc.constant("TYPE1234"),
      fc
        .uint8Array({ maxLength: 20 })
        .map((octets) => `\\# ${octets.length} ${Buffer.from(octets).toString("hex")}`.trim()),
    ),
  );
  const record = fc
    .tuple(name, data)
    .map(([owner, [type, text]]) => ({ name: owner, type, class: 1, ttl: 5, data: text }));
  const records = fc.array(record, { maxLength: 8 });
  await fc.assert(
    fc.property(fc.tuple(fc.nat(65535), name), records, records, ([id, asked], ...[answers, authority]) => {
      const message = { id, questions: [{ name: asked, type: "A", class: 1 }], answers, authority };
      const parsed = parseMessage(composeMessage(message));
      assert.deepEqual(
        { id: parsed.id, questions: parsed.questions, answers: parsed.answers, authority: parsed.authority },
        message,
      );
    }),
    { numRuns: 500 },
  );
});

test("TXT data with any octet, or with the most strings, is formatted as each string is alone", () => {
  const type = typeFromText("TXT");
  for (let octet = 0; octet < 256; octet++)
    assert.equal(
      rdataToText(type, Uint8Array.of(1, 0x61, 0, 1, octet)),
      `"a" "" ${octetsToQuotedText(Uint8Array.of(octet))}`,
    );
  assert.equal(rdataToText(type, new Uint8Array(65_535)), Array(65_535).fill('""').join(" "));
});
