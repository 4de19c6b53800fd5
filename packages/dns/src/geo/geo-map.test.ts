import assert from "node:assert/strict";
import { test } from "node:test";
import { parseGeoMap } from "./geo-map.ts";
import { geoTagId } from "./geo-tag.ts";

test("YAML and JSON produce the same map", () => {
  const yaml = parseGeoMap(`
networks:
  10.2.0.0/16: us
  10.2.3.0/24: { datacenter: eu-1, asn: 64500, tags: [eu, us] }
  2001:db8::/32: [eu, us]
  192.0.2.1: eu
countries:
  NO: [eu]   # a country, no boolean
  US-CA: us
continents:
  EU: eu
unknown: us
`);
  const json = parseGeoMap(
    JSON.stringify({
      networks: {
        "10.2.0.0/16": "us",
        "10.2.3.0/24": { datacenter: "eu-1", asn: 64_500, tags: ["eu", "us"] },
        "2001:db8::/32": ["eu", "us"],
        "192.0.2.1": "eu",
      },
      countries: { NO: ["eu"], "US-CA": "us" },
      continents: { EU: "eu" },
      unknown: "us",
    }),
  );
  assert.deepEqual(yaml.problems, undefined);
  assert.deepEqual(yaml, json);
  assert.deepEqual(
    yaml.map?.networks.map(({ prefix, octetCount, tags }) => [octetCount, prefix, tags.join()]),
    [
      [4, 16, "us"],
      [4, 24, "eu,us"],
      [16, 32, "eu,us"],
      [4, 32, "eu"],
    ],
  );
  assert.deepEqual(
    [...yaml.map.networks[1]!.values],
    [
      ["datacenter", "eu-1"],
      ["asn", "64500"],
    ],
  );
  assert.deepEqual([yaml.map?.countries.get("NO"), yaml.map?.unknown], [["eu"], ["us"]]);
});

const broken: readonly (readonly [string, number, RegExp])[] = [
  ["- a\n", 1, /must be a mapping with the keys networks/],
  ["networks:\n  10.2.0.0/33: us\n", 2, /10\.2\.0\.0\/33 has an invalid prefix length; it must be 0 to 32/],
  ["networks:\n  10.2.3.4/16: us\n", 2, /has host bits set/],
  ["networks:\n  site: us\n", 2, /site is not a valid network/],
  ["networks:\n  10.0.0.0/8: us\n  10.0.0.0/8: eu\n", 3, /duplicate key/],
  ["networks:\n  10.0.0.0/8:\n    datacenter: [a]\n", 3, /datacenter must be a non-empty string/],
  ["networks:\n  10.0.0.0/8:\n", 2, /must be a geo tag or a list/],
  ["networks: 5\n", 1, /networks must be a mapping/],
  ["countries:\n  DEU: eu\n", 2, /DEU is not an ISO 3166 code/],
  ["countries:\n  DE: eu\n  de: us\n", 3, /duplicate key de/],
  ["unknown: eu\nunknown: us\n", 2, /duplicate key unknown/],
  ["countries:\n  DE: eu\n  DE: us\n", 3, /duplicate key DE/],
  ["continents:\n  XX: eu\n", 2, /is not a continent code/],
  ["unknown: { a: b }\n", 1, /unknown must be a geo tag/],
  ["\nregions: {}\n", 2, /unknown key regions; valid keys are networks/],
  ["networks: {\n", 2, /invalid YAML/],
];
for (const [text, line, message] of broken)
  test(`an error is reported with its line: ${JSON.stringify(text)}`, () => {
    const { problems = [] } = parseGeoMap(text);
    assert.equal(problems[0]?.line, line, JSON.stringify(problems));
    assert.match(problems[0].message, message);
  });

test("comma lists, lower-case codes, aliases and UTF-16 give the same map as the plain form", () => {
  const plain = parseGeoMap("countries: { DE: [eu, us], FR: [eu, us] }\ncontinents: { NA: [us] }\n");
  assert.deepEqual(plain.map?.countries.get("DE"), ["eu", "us"]);
  const typed =
    "\ufeffcountries:\r\n  de: &near eu, us,\r\n  FR: *near\r\ncontinents: { na: [' us', ''] }\r\n---\r\n";
  assert.deepEqual(parseGeoMap(Buffer.from(typed, "utf16le")), plain);
});

test("geo tags match in any case", () => {
  assert.equal(geoTagId("EU"), geoTagId("eu"));
  assert.notEqual(geoTagId("EU"), geoTagId("us"));
});

test("a non-breaking space after a field's colon is an error, and not part of a tag", () => {
  assert.deepEqual(parseGeoMap("networks:\n  10.0.0.0/8:\n    country:\u00a0DE\n").problems, [
    { line: 2, message: "10.0.0.0/8 has a non-breaking space (U+00A0); replace it with a plain space" },
  ]);
});

test("an empty text is an empty map", () => {
  assert.deepEqual(parseGeoMap("").problems, undefined);
  assert.deepEqual(parseGeoMap("networks:\n").problems, undefined);
});

test("a network's invalid country or continent code is a warning with its line", () => {
  const locations = [
    "country: de",
    "country: DE.",
    "country.iso_code: ＤＥ",
    "continent: Europe",
    "site: DE.",
  ];
  const { map } = parseGeoMap(
    `networks:\n${locations.map((each, index) => `  10.0.0.${index}: { ${each} }\n`).join("")}`,
  );
  assert.equal(map?.networks.length, 5);
  assert.deepEqual(map.warnings, [
    { line: 3, message: "10.0.0.1 country: DE. is not an ISO 3166 code, such as DE or US-CA" },
    { line: 4, message: "10.0.0.2 country.iso_code: ＤＥ is not an ISO 3166 code, such as DE or US-CA" },
    {
      line: 5,
      message: "10.0.0.3 continent: Europe is not a continent code; use one of AF, AN, AS, EU, NA, OC, SA",
    },
  ]);
});

test("a list of tags is limited, and its aliases share it", () => {
  assert.deepEqual(parseGeoMap(`unknown: ${"a,".repeat(2_048)}a`).problems, [
    { line: 1, message: "unknown has more than 4096 characters of geo tags; list fewer" },
  ]);
  const map = parseGeoMap("unknown: &tags eu, us\ncountries: { DE: *tags }").map!;
  assert.equal(map.countries.get("DE"), map.unknown);
});

test("the tags of all lists are limited, and equal lists count once", () => {
  const mapOf = (lists: number): string =>
    `networks:\n${Array.from({ length: 260 }, (_, at) => `  10.0.${at >> 8}.${at & 255}: ${"a,".repeat(1_999)}t${at % lists}\n`).join("")}`;
  assert.equal(parseGeoMap(mapOf(250)).map?.networks.length, 260);
  assert.deepEqual(parseGeoMap(mapOf(251)).problems, [
    {
      line: 252,
      message:
        "the distinct lists of geo tags exceed the limit of 500000 tags in total; shorten them, or use the same list for more networks",
    },
  ]);
});
