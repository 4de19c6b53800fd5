import assert from "node:assert/strict";
import { execFile, spawnSync } from "node:child_process";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { promisify } from "node:util";
import { ChildServer, meridianCommand } from "../support/child-server.ts";
import { freePort } from "../support/free-port.ts";

// Each zone file is loaded by `meridian dns` and by BIND. A transfer must list what named-checkzone lists.

const head = "$TTL 1h\n@ SOA ns.example. host 1 2h 30m 1w 5m\n@ NS ns.example.\n";
const sha256 = "ab".repeat(32);

/** By first label of the origin. Written as Latin-1, one byte per character. */
const zones: Readonly<Record<string, string>> = {
  "soa-minimum":
    "@ IN SOA ns.example. host (\r\n 1 2 3 4\r\n 900 )\r\n@ NS ns.example.\r\na 60 A 192.0.2.1\r\nb A 192.0.2.1",
  "last-ttl": `@ 100 SOA ns.example. host 1 2 3 4 5\n NS ns.example.\na IN 1M30s A 192.0.2.1\nb TXT b
$GENERATE 1-1 g$ 50 TXT g\nc A 192.0.2.1\n$TTL 1d\nd 7 IN A 192.0.2.1\ne A 192.0.2.1\n`,
  "carriage-returns": `${head}a A 192.0.2.1\n TXT a\n`.replaceAll("\n", "\r"),
  axfr: `; <<>> DiG <<>> axfr.test AXFR\n${head}a A 192.0.2.1\n@ SOA ns.example. host 1 2h 30m 1w 5m\n;; XFR size: 4\n`,
  secondary: `$ORIGIN .\n$TTL 60\nsecondary.test IN SOA ns.example. host.example. 1 2 3 4 5\n\tNS ns.example.
$ORIGIN secondary.test.\na A 192.0.2.1\n$ORIGIN b\nc CNAME @\n`,
  "out-of-zone": `${head}ns.example. A 192.0.2.1\n TXT a\nb A 192.0.2.1\n$GENERATE 1-2 $.example. TXT a\n`,
  bytes: `${head}; \xe9\na TXT "\xfc \\\xfc \\\\\xfc \xc3\xbc \x80" \xfc\nb TXT "a\\\nb"\n"c d" PTR \xc3\xbc\n\xe9 TXT a\n`,
  generate: `${head}a TXT before
$GENERATE 1-254 $ PTR host-$.example.
 TXT after
$GENERATE 10-300/70 b\${-1,3,d}-\${0,4,x}-\${0,3,o}-\${+5} IN 60 TXT "$$ \\$ \${-99,4} \${-99,0,X}"
$GENERATE 0-300/60 \${0,7,n}.c TXT "\${0,0,n} \${0,2,n} \${0,3,N} \${0,4,n}"
$GENERATE 1-2 d$ MX "10 mail$"
$GENERATE 1-2 e$ TXT "\\"a $\\" b"
$generate 1-3 @ AAAA 2001:db8::$
$GENERATE 1-2 f$ NS ns$.example.
`,
  include: `${head}a TXT before\n$INCLUDE parts/one\n TXT after\nb TXT b\n$INCLUDE "parts/two" sub ; comment\nc TXT c\n`,
  types: `${head}${[
    ...[
      "LOC 52 22 23.000 N 4 53 32.1 E -2.00m 0.00m 10000m 10m",
      "LOC 1 S 2 3 W 4",
      "LOC 90 N 180 W .5 15m 0.05 90000000m",
    ],
    ...[
      "APL 1:192.0.2.0/24 !2:2001:db8::/32 1:0.0.0.0/0",
      "WKS 192.0.2.1 tcp smtp ftp 80",
      "X25 311061700956",
    ],
    ...[
      "IPSECKEY 10 0 2 . AQID",
      "IPSECKEY 10 1 2 192.0.2.1 AQID",
      "IPSECKEY 10 2 2 2001:db8::1 AQID",
      "IPSECKEY 10 3 2 gw AQID",
    ],
    ...[
      "ISDN 150862028003217",
      "ISDN 150862028003217 004",
      "RT 2 relay",
      "NSAP 0x47.0005.80",
      "NSAP-PTR host",
    ],
    ...["KEY 512 3 RSASHA256 AQID", "KEY 49152 3 1", "PX 10 a b", "GPOS -32.6 116.8 10.0", "NXT next A MX"],
    ...[
      "SIG A 8 2 60 20300101000000 20290101000000 5 example. AQID",
      "EID 12ab",
      "NIMLOC 12ab",
      "SINK 1 2 3 AQID",
    ],
    ...[
      "ATMA +1.234",
      "ATMA 39.2461",
      "A6 0 2001:db8::1",
      "A6 68 ::ffff:1:2:3 net",
      "NULL \\# 1 00",
      "NINFO a b",
    ],
    ...["HIP 2 200100107B1A74DF AQID rvs1 rvs2.example.", "RKEY 0 1 7 AQID", "TALINK a b", "AVC a b"],
    ...["NID 10 14:4fff:ff20:ee64", "L32 10 192.0.2.1", "L64 10 2001:db8:1140:1000", "LP 10 net"],
    ...["EUI48 00-00-5E-00-53-2a", "EUI64 00-00-5e-ef-10-00-00-2a", 'DOA 0 1 2 "" -', 'DOA 0 1 2 "a/b" AQID'],
    ...["AMTRELAY 10 0 0 .", "AMTRELAY 10 1 1 192.0.2.1", "AMTRELAY 10 0 3 relay", "CERT PGP 1 RSASHA1 AQID"],
    ...["DSYNC CDS NOTIFY 53 ns", "RESINFO qnamemin exterr=15", "WALLET a b", "HHIT AQID", "BRID AQID"],
    ...[
      `TA 1 8 2 ${sha256}`,
      `DLV 1 8 2 ${sha256}`,
      `CDS 1 ECDSAP256SHA256 SHA-256 ${sha256}`,
      "CDNSKEY 257 3 ED448 AQID",
    ],
  ]
    .map((record, index) => `t${index} ${record}\n`)
    .join("")}`,
};

const included = {
  one: " AAAA 2001:db8::1\n$TTL 77\n$ORIGIN inner\ni A 192.0.2.1\n$INCLUDE parts/two\n",
  two: "@ TXT two\r\nj MX 1 mail\r\n",
};

const isMissing = ["named-checkzone", "dig"].some((tool) => spawnSync(tool, ["-v"]).error !== undefined);
const skip = isMissing && "not installed: BIND's tools (Debian: apt-get install bind9-utils bind9-dnsutils)";

describe("zone files", { skip }, () => {
  let folder: string;
  let port: number;
  let server: ChildServer;

  before(async () => {
    folder = await mkdtemp(path.join(tmpdir(), "meridian-zone-files-"));
    await mkdir(path.join(folder, "parts"));
    for (const [name, text] of Object.entries(included))
      await writeFile(path.join(folder, "parts", name), text);
    for (const [name, text] of Object.entries(zones))
      await writeFile(path.join(folder, name), text, "latin1");
    port = await freePort();
    const transfers = [{ clients: "127.0.0.1/32" }];
    const config = {
      listen: [`127.0.0.1:${port}`],
      zones: Object.keys(zones).map((file) => ({ origin: `${file}.test`, file, transfers })),
    };
    await writeFile(path.join(folder, "dns.yaml"), JSON.stringify(config));
    server = await ChildServer.start(
      [...meridianCommand, "dns", "--config", path.join(folder, "dns.yaml")],
      /Serving /,
    );
  });

  after(async () => {
    await server?.[Symbol.asyncDispose]();
    await rm(folder, { recursive: true, force: true });
  });

  async function recordsOf(tool: string, args: readonly string[]): Promise<string[]> {
    const { stdout } = await promisify(execFile)(tool, args, { cwd: folder });
    const lines = stdout.split("\n").filter((line) => /\sIN\s/.test(line));
    return lines.map((line) => line.replace(/\s+/g, " ").replace(/ ; resign=.*/, "")).sort();
  }
  const served = (name: string): Promise<string[]> =>
    recordsOf("dig", [
      "@127.0.0.1",
      "-p",
      String(port),
      `${name}.test`,
      "AXFR",
      "+onesoa",
      "+noall",
      "+answer",
    ]);
  const loadedByBind = (name: string): Promise<string[]> =>
    recordsOf("named-checkzone", ["-q", "-D", "-i", "local", "-k", "ignore", `${name}.test`, name]);

  for (const name of Object.keys(zones)) {
    test(`${name} has BIND's records and TTLs`, async () => {
      const expected = await loadedByBind(name);
      assert.ok(expected.length > 2);
      assert.deepEqual(await served(name), expected);
    });
  }

  test("a reload reads included files again, and keeps the zone if one has an error", async () => {
    const file = path.join(folder, "parts", "two");
    await writeFile(file, "k TXT changed\n");
    server.signal("SIGHUP");
    await server.until(/configuration reloaded/);
    const expected = await loadedByBind("include");
    assert.ok(expected.includes('k.sub.include.test. 77 IN TXT "changed"'));
    assert.deepEqual(await served("include"), expected);

    await writeFile(file, "k TXT lost\n$GENERATE 0-999999999 h$ TXT a\n");
    server.signal("SIGHUP");
    await server.until(/two:2: \$GENERATE.* limit/);
    assert.deepEqual(await served("include"), expected);
  });
});
