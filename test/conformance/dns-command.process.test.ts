import assert from "node:assert/strict";
import { execFile, spawnSync } from "node:child_process";
import { readFile, rm, symlink, writeFile } from "node:fs/promises";
import path from "node:path";
import test from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { parseTsigKeyFile, updateZone, ZoneTransferClient } from "@meridian/dns";
import { type Endpoint } from "@meridian/runtime";
import { mmsgAvailability } from "@meridian/runtime/node";
import {
  ask,
  client,
  folderWith,
  localhost,
  meridian,
  runtime,
  secrets,
  serve,
  zoneText,
} from "./dns-command-fixture.ts";

const execute = promisify(execFile);
const datapaths = mmsgAvailability().available ? (["mmsg", "dgram"] as const) : (["dgram"] as const);

function makeCertificate(folder: string, name: string): void {
  const made = spawnSync("openssl", [
    ...["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "30"],
    ...["-keyout", path.join(folder, `${name}.key`), "-out", path.join(folder, `${name}.crt`)],
    ...["-subj", `/CN=${name}`, "-addext", "subjectAltName=IP:127.0.0.1"],
  ]);
  assert.equal(made.status, 0, String(made.stderr));
}

/** Returns a tool's output, or `undefined` if it is not installed. In CI a missing tool is an error. */
async function output(tool: string, words: readonly string[]): Promise<string | undefined> {
  try {
    return (await execute(tool, [...words])).stdout;
  } catch (error) {
    if ((error as { code?: unknown }).code !== "ENOENT" || process.env["CI"] === "true") throw error;
    return undefined;
  }
}

/** Creates a folder with the documented example configuration and every file that it refers to. */
async function documentedFolder(): Promise<string> {
  const manual = fileURLToPath(new URL("../../../docs/dns-server.md", import.meta.url));
  const [, yaml = ""] =
    /^`dns\.yaml`:\n\n```yaml\n([\s\S]*?)^```/m.exec(await readFile(manual, "utf8")) ?? [];
  const local = yaml
    .replace(', "[::]:53"', "")
    .replaceAll(/"0\.0\.0\.0:\d+"/g, '"127.0.0.1:0"')
    .replace("127.0.0.1:9153", "127.0.0.1:0")
    .replaceAll("192.0.2.0/24", "127.0.0.0/8")
    .replaceAll(/server: 192\.0\.2\.5[45]:53/g, "server: 127.0.0.1:1");
  const folder = await folderWith({
    "dns.yaml": local,
    "example.org.zone": zoneText("example.org"),
    cookies: "000102030405060708090a0b0c0d0e0f\n",
    "geo.yaml": "networks: { 127.0.0.0/8: eu }\n",
    "ci.key": meridian("keygen", "--tsig", "ci.example.org").stdout,
    "peers.secret": `${secrets.first}\n`,
  });
  makeCertificate(folder, "tls");
  const keys = path.join(folder, "keys");
  assert.match(
    meridian("keygen", "--zone", "example.org", "--folder", keys).stdout,
    /Kexample\.org\.\+013\+\d{5}\n$/,
  );
  return folder;
}

for (const datapath of datapaths) {
  test(`the documented configuration passes the check and is served in full (${datapath})`, async () => {
    const folder = await documentedFolder();
    const config = path.join(folder, "dns.yaml");
    const checked = meridian("check", "--config", config);
    assert.deepEqual(
      [checked.status, checked.stdout, checked.stderr],
      [0, "example.org, serial 1: OK\nexample.net: OK\n", ""],
    );
    const map = path.join(folder, "geo.yaml");
    const mapText = await readFile(map, "utf8");
    await writeFile(map, "networks: { 10.0.0.0/33: eu }\n");
    const damaged = meridian("check", "--config", config);
    assert.equal(damaged.status, 1);
    assert.match(damaged.stderr, /geo\.yaml cannot be used: line 1: .*10\.0\.0\.0\/33/);
    await rm(map);
    const absent = meridian("check", "--config", config);
    assert.equal(absent.status, 0);
    assert.match(absent.stdout, /OK\ngeo: .*geo\.yaml was not found; answers include all targets/);
    await symlink("/dev/zero", map);
    const endless = meridian("check", "--config", config);
    assert.equal(endless.status, 1);
    assert.match(endless.stderr, /geo\.yaml cannot be read .*exceeds the limit/);
    await rm(map);
    await writeFile(map, "networks:\n  10.0.0.0/8: { country: DE. }\n");
    const doubtful = meridian("check", "--config", config);
    assert.equal(doubtful.status, 0);
    assert.match(doubtful.stderr, /"line":2,"problem":"10\.0\.0\.0\/8 country: DE\. is not an ISO 3166 code/);
    await writeFile(map, mapText);

    await using server = await serve(folder, "--datapath", datapath);
    const { at } = server;
    const [, tlsPort] = await server.until(/Over TLS at 127\.0\.0\.1:(\d+)\n/);
    const [, dohUrl = ""] = await server.until(/Over HTTPS at (https:\S+)\n/);
    const [, metricsUrl = ""] = await server.until(/Metrics at (http:\S+)\n/);
    assert.equal(await ask(at, "ns.example.org"), "192.0.2.1");
    assert.match(await ask(at, "example.org"), /^(192\.0\.2\.7,192\.0\.2\.8|192\.0\.2\.8,192\.0\.2\.7)$/);
    assert.match(await ask(at, "app.example.org"), /^192\.0\.2\.1[01]$/);
    assert.equal(await ask(at, "near.example.org"), "192.0.2.10", "the map has 127.0.0.0/8 in eu");
    assert.equal(await ask(at, "www.example.net"), "SERVFAIL");

    const port = ["-p", String(at.port)];
    const dig = await output("dig", [`@${localhost}`, ...port, "ns.example.org", "+dnssec", "+nsid"]);
    if (dig !== undefined) {
      assert.match(dig, /RRSIG\s+A 13 3 60 /);
      assert.match(dig, /NSID: .*\("ns1"\)/);
      assert.match(dig, /COOKIE: [0-9a-f]{48} \(good\)/);
      const version = ["version.bind", "CH", "TXT", "+short"];
      assert.match((await output("dig", [`@${localhost}`, ...port, ...version])) ?? "", /undisclosed/);
    }
    const kdig = [`@${localhost}`, "ns.example.org", "+short"];
    const overTls = await output("kdig", [...kdig, "-p", tlsPort!, "+tls"]);
    if (overTls !== undefined) {
      assert.equal(overTls, "192.0.2.1\n");
      const overHttps = await output("kdig", [...kdig, "-p", new URL(dohUrl).port, "+https"]);
      assert.equal(overHttps, "192.0.2.1\n");
    }

    const batch = path.join(folder, "batch");
    const change = "update add a.dyn.example.org 30 A 192.0.2.99\nupdate add a.dyn.example.org 30 TXT hello";
    await writeFile(batch, `server ${localhost} ${at.port}\nzone example.org\n${change}\nsend\n`);
    if ((await output("nsupdate", ["-k", path.join(folder, "ci.key"), batch])) !== undefined) {
      assert.equal(await ask(at, "a.dyn.example.org"), "192.0.2.99");
      await writeFile(
        batch,
        `server ${localhost} ${at.port}\nzone example.org\nupdate del www.example.org\nsend\n`,
      );
      await assert.rejects(output("nsupdate", ["-k", path.join(folder, "ci.key"), batch]), /REFUSED/);
    }
    const transfer = await new ZoneTransferClient(runtime).fetchZone({
      zone: "example.org",
      primaries: [at],
    });
    assert.equal(transfer.kind, "whole");

    const metrics = await (await fetch(metricsUrl)).text();
    assert.match(metrics, /^meridian_dns_zone_serial\{zone="example\.org"\} [2-9]$/m);
    assert.match(metrics, /^meridian_dns_geo_map_entries 1$/m);
    assert.match(metrics, /^process_cpu_seconds_total /m);
    const ready = await fetch(new URL("/readyz", metricsUrl));
    assert.equal(ready.status, 503, "the secondary has no primary yet");

    server.signal("SIGTERM");
    await server[Symbol.asyncDispose]();
    assert.equal(server.exitCode, 0);
    const logged = await readFile(path.join(folder, "query.log"), "utf8");
    assert.match(logged, /"name":"ns\.example\.org\.","type":"A"/);
  });
}

test("every error in a referenced file is reported with its line, and without secrets", async () => {
  const folder = await folderWith({
    "bad.zone": "@ 60 SOA ns host 1 2 3 4 5\n@ 60 NS ns\nwww 60 A nonsense\n",
    "good.zone": zoneText("good.test"),
    "no.key": "this is hidden",
    short: "MTEx\n",
    cookies: "hidden\n",
  });
  makeCertificate(folder, "one");
  makeCertificate(folder, "two");
  const config = path.join(folder, "dns.yaml");
  await writeFile(
    config,
    `keys:
  - { file: no.key }
  - { name: short, secretFile: short }
  - { name: absent, secretFile: absent }
  - { name: twice, secret: ${secrets.first} }
  - { name: Twice, secret: ${secrets.second} }
  - { name: md5, algorithm: hmac-md5, secret: ${secrets.first} }
cookies: { secretsFile: cookies }
tls: { certificate: one.crt, privateKey: two.key }
zones:
  - { origin: bad.test, file: bad.zone, choices: [{ name: x, by: geo, data: [] }] }
  - { file: absent.zone, notify: [{ server: "192.0.2.1:53", key: nobody }] }
  - { file: good.zone, signing: { keys: . } }
  - { file: good.zone, notify: [{ server: "192.0.2.1:53", key: absent }] }
  - { origin: "a..b", primaries: [{ server: "192.0.2.1:53" }] }
`,
  );
  const { status, stdout, stderr } = meridian("check", "--config", config);
  assert.equal(status, 1);
  assert.equal(stdout, "");
  const lines = stderr.trimEnd().split("\n");
  const expected = [
    /dns\.yaml:2: keys\[0\]\.file: .*no\.key is not a valid HMAC-SHA-2 key file/,
    /dns\.yaml:3: keys\[1\]: the secret of key short is 3 bytes/,
    /dns\.yaml:4: keys\[2\]\.secretFile: cannot read .*absent \(ENOENT\)/,
    /dns\.yaml:6: keys\[4\]: duplicate TSIG key twice; keep one/,
    /dns\.yaml:7: keys\[5\]: algorithm "hmac-md5" of key md5 is not supported/,
    /dns\.yaml:12: zones\[1\]\.notify\[0\]\.key: TSIG key nobody not found; define it under keys/,
    /dns\.yaml:8: cookies\.secretsFile: .* must contain 1 to 3 lines of 32 hexadecimal digits/,
    /dns\.yaml:9: tls\.privateKey: .*two\.key does not match the certificate .*one\.crt$/,
    /bad\.zone:3: /,
    /dns\.yaml:12: zones\[1\]\.file: cannot read .*absent\.zone \(ENOENT\)/,
    /dns\.yaml:13: zones\[2\]\.signing\.keys: .* contains no DNSSEC key for good\.test; generate one with "meridian dns keygen/,
    /dns\.yaml:14: zones\[3\]: zone good\.test is defined twice; keep one/,
    /dns\.yaml:15: zones\[4\]: origin is not a valid domain name/,
  ];
  assert.equal(lines.length, expected.length, stderr);
  for (const [index, line] of expected.entries()) assert.match(lines[index]!, line);
  for (const hidden of ["hidden", secrets.first, secrets.second]) assert.ok(!stderr.includes(hidden));
});

test("a wildcard matches the names that the operator reserves", async () => {
  const folder = await folderWith({
    "dns.yaml": `listen: ["${localhost}:0"]\nzones: [{ file: a.zone }]\n`,
    "a.zone": `${zoneText("a.test")}* A 192.0.2.9\n`,
  });
  await using server = await serve(folder);
  assert.equal(await ask(server.at, "localtargets-app.a.test"), "192.0.2.9");
});

test("flags that contradict the configuration are usage errors", () => {
  const both = meridian("--config", "dns.yaml", "--zone-file", "a.zone");
  assert.equal(both.status, 2);
  assert.match(both.stderr, /--zone-file cannot be combined with --config/);
  const none = meridian();
  assert.equal(none.status, 2);
  assert.match(none.stderr, /--config FILE or --zone-file FILE is required; --listen ADDR:PORT is required/);
  assert.equal(meridian("keygen", "--zone", "a.test", "--tsig", "b").status, 2);
});

for (const datapath of datapaths) {
  test(`SIGHUP applies changes, keeps the old configuration on error, and drops no query (${datapath})`, async (context) => {
    const configOf = (zones: string, secret: string): string =>
      JSON.stringify({
        listen: ["127.0.0.1:0"],
        tls: { certificate: "tls.crt", privateKey: "tls.key", listen: ["127.0.0.1:0"] },
        keys: [{ name: "k", secret }],
        zones: zones.split(" ").map((zone) => ({ file: `${zone}.zone`, transfers: [{ key: "k" }] })),
      });
    const folder = await folderWith({
      "dns.yaml": configOf("one.test two.test", secrets.first),
      "one.test.zone": zoneText("one.test"),
      "two.test.zone": zoneText("two.test"),
      "three.test.zone": zoneText("three.test"),
    });
    const file = (name: string): string => path.join(folder, name);
    makeCertificate(folder, "tls");
    await using server = await serve(folder, "--datapath", datapath, "--workers", "2");
    const { at } = server;
    const [, tlsPort] = await server.until(/Over TLS at 127\.0\.0\.1:(\d+)\n/);
    const tlsAt = { address: localhost, port: Number(tlsPort) };
    const askOverTls = async (): Promise<string> => {
      const tls = { caPem: await readFile(file("tls.crt"), "utf8") };
      const question = { name: "www.one.test", type: "A", servers: [tlsAt], deadlineMs: 5_000 };
      return (await client.query({ ...question, transport: "tls", tls })).state;
    };
    assert.equal(await askOverTls(), "answered");
    let flooding = true;
    context.after(() => (flooding = false));
    let asked = 0;
    const flood = (async () => {
      while (flooding) {
        const data = await Promise.all(Array.from({ length: 20 }, () => ask(at, "www.one.test")));
        for (const each of data) assert.match(each, /^192\.0\.2\.[78]$/);
        asked += data.length;
      }
    })();

    await writeFile(file("one.test.zone"), zoneText("one.test", 2, "192.0.2.8"));
    await writeFile(file("dns.yaml"), configOf("one.test three.test", secrets.second));
    makeCertificate(folder, "tls");
    server.signal("SIGHUP");
    await server.until(/configuration reloaded/);
    assert.equal(await ask(at, "www.one.test"), "192.0.2.8");
    assert.equal(await ask(at, "www.two.test"), "REFUSED");
    assert.equal(await ask(at, "www.three.test"), "192.0.2.7");
    assert.equal(await askOverTls(), "answered");
    const fetchWith = async (secret: string, haveSerial?: number): Promise<string> => {
      const [key] = parseTsigKeyFile(`key "k" { algorithm hmac-sha256; secret "${secret}"; };`);
      const have = haveSerial === undefined ? {} : { haveSerial };
      const transfer = { zone: "one.test", primaries: [{ ...at, key: key! }], ...have };
      return (await new ZoneTransferClient(runtime).fetchZone(transfer)).kind;
    };
    assert.equal(await fetchWith(secrets.second), "whole");
    assert.notEqual(await fetchWith(secrets.first), "whole");

    await writeFile(file("one.test.zone"), zoneText("one.test", 3, "192.0.2.7"));
    server.signal("SIGHUP");
    await server.until(/configuration reloaded/);
    assert.equal(await fetchWith(secrets.second, 2), "changes", "a reload keeps transfers incremental");

    await writeFile(file("three.test.zone"), "www 60 A nonsense\n");
    await writeFile(file("one.test.zone"), zoneText("one.test", 4, "192.0.2.9"));
    server.signal("SIGHUP");
    await server.until(/three\.test\.zone:1: .*reload failed; keeping the previous configuration/);
    assert.equal(await ask(at, "www.one.test"), "192.0.2.7");
    assert.equal(await ask(at, "www.three.test"), "192.0.2.7");

    await writeFile(file("dns.yaml"), "zones: [{ file: one.test.zone, port: 1 }]\n");
    server.signal("SIGHUP");
    await server.until(
      /dns\.yaml:1: zones\[0\]\.port: unknown key.*reload failed; keeping the previous configuration/,
    );

    await writeFile(file("one.test.zone"), zoneText("one.test", 4, "192.0.2.8"));
    const moved = { listen: ["127.0.0.1:1"], zones: [{ file: "one.test.zone" }] };
    await writeFile(file("dns.yaml"), JSON.stringify(moved));
    server.signal("SIGHUP");
    await server.until(/"settings":\["listen","tls\.listen"\].*some changed settings require a restart/);
    assert.equal(await ask(at, "one.test", "SOA"), "ns.one.test. hostmaster.one.test. 4 7200 1800 86400 30");
    flooding = false;
    await flood;
    assert.ok(asked > 0);
  });
}

test("a signed zone with dynamic updates survives SIGKILL, reloads and restarts with the same keys", async () => {
  const folder = await folderWith({
    "a.zone": zoneText("a.test"),
    "dns.yaml": JSON.stringify({
      listen: ["127.0.0.1:0"],
      keys: [{ name: "k", secret: secrets.first }],
      zones: [{ file: "a.zone", journal: "a.updates", updates: [{ key: "k" }], signing: { keys: "keys" } }],
    }),
  });
  meridian("keygen", "--zone", "a.test", "--folder", path.join(folder, "keys"));
  const [key] = parseTsigKeyFile(`key "k" { algorithm hmac-sha256; secret "${secrets.first}"; };`);
  const acknowledged: string[] = [];
  const add = async (
    at: Endpoint,
    record: { readonly name: string; readonly type: string; readonly data: string },
  ): Promise<boolean> => {
    const changes = [{ kind: "add", ttl: 60, ...record } as const];
    const primary = { servers: [at] };
    const { state } = await updateZone(client, {
      zone: "a.test",
      primary,
      key: key!,
      changes,
      deadlineMs: 3_000,
    });
    return state === "applied";
  };
  for (let round = 0; round < 3; round++) {
    const server = await serve(folder);
    const { at } = server;
    for (const name of acknowledged) assert.equal(await ask(at, name), "192.0.2.1", `round ${round}`);
    assert.ok(await add(at, { name: "a.test", type: "TXT", data: `"round ${round}"` }));
    assert.equal((await ask(at, "a.test", "DNSKEY")).split(",").length, 1);
    assert.equal((await ask(at, "a.test", "TXT")).split(",").length, round + 1);
    if (round === 1) {
      server.signal("SIGHUP");
      await server.until(/configuration reloaded/);
      for (const name of acknowledged) assert.equal(await ask(at, name), "192.0.2.1", "after a reload");
    }
    await new Promise<void>((resolve) => {
      for (let index = 0; index < 60; index++) {
        const name = `r${round}n${index}.a.test`;
        void add(at, { name, type: "A", data: "192.0.2.1" }).then((isDone) => {
          if (!isDone) return;
          acknowledged.push(name);
          if (acknowledged.length >= (round + 1) * 10) resolve();
        });
      }
    });
    await server.kill();
  }
  {
    await using server = await serve(folder);
    for (const name of acknowledged) assert.equal(await ask(server.at, name), "192.0.2.1");
  }
  const journal = path.join(folder, "a.updates");
  const check = (): ReturnType<typeof meridian> =>
    meridian("check", "--config", path.join(folder, "dns.yaml"));
  const whole = await readFile(journal);
  assert.match(check().stdout, /^a\.test, serial \d+: OK\n$/);
  assert.deepEqual(await readFile(journal), whole, "a check writes nothing");
  await writeFile(journal, Buffer.concat([whole, Buffer.from("MUJ1")]));
  const torn = check().stdout;
  const end = `zones[0].journal: journal ${journal} ends with an incomplete update (4 bytes at offset ${whole.length})`;
  assert.ok(torn.includes(end), torn);
  whole[20]! ^= 1;
  await writeFile(journal, whole);
  const damaged = check();
  assert.equal(damaged.status, 1);
  assert.ok(
    damaged.stderr.includes(`journal ${journal} of zone a.test is corrupt at byte 0 of ${whole.length}`),
    damaged.stderr,
  );
  whole[20]! ^= 1;
  await writeFile(journal, whole);
  await writeFile(path.join(folder, "a.zone"), zoneText("a.test", 7));
  const { status, stderr } = meridian("--config", path.join(folder, "dns.yaml"));
  assert.equal(status, 1);
  assert.ok(stderr.includes(`journal ${path.join(folder, "a.updates")} is based on serial`), stderr);
});

/** Creates a folder with the signed zone `a.test` and its first key. `keygen` adds further keys. */
async function signedFolder(): Promise<{
  readonly folder: string;
  readonly keygen: (...words: readonly string[]) => number | null;
}> {
  const folder = await folderWith({
    "a.zone": zoneText("a.test"),
    "dns.yaml": JSON.stringify({
      listen: ["127.0.0.1:0"],
      zones: [{ file: "a.zone", signing: { keys: "keys" } }],
    }),
  });
  const keygen = (...words: readonly string[]): number | null =>
    meridian("keygen", "--zone", "a.test", "--folder", path.join(folder, "keys"), ...words).status;
  assert.equal(keygen(), 0);
  return { folder, keygen };
}

test("a signed zone stays signed when its file changes, and its serial always increases", async () => {
  const { folder, keygen } = await signedFolder();
  await using server = await serve(folder);
  const serial = async (): Promise<number> => Number((await ask(server.at, "a.test", "SOA")).split(" ")[2]);
  const reload = async (): Promise<void> => {
    server.signal("SIGHUP");
    await server.until(/configuration reloaded/);
  };
  const first = await serial();
  await writeFile(path.join(folder, "a.zone"), zoneText("a.test", first, "192.0.2.8"));
  await reload();
  assert.equal(await ask(server.at, "www.a.test"), "192.0.2.8");
  const second = await serial();
  assert.ok(second > first, `${second} > ${first}`);
  assert.equal((await ask(server.at, "a.test", "DNSKEY")).split(",").length, 1);

  assert.equal(keygen("--zsk"), 0);
  await reload();
  assert.equal((await ask(server.at, "a.test", "DNSKEY")).split(",").length, 2);
  assert.ok((await serial()) > second);
  const third = await serial();
  await reload();
  assert.equal(await serial(), third, "nothing changed");

  const unsigned = JSON.stringify({ listen: ["127.0.0.1:0"], zones: [{ file: "a.zone" }] });
  await writeFile(path.join(folder, "dns.yaml"), unsigned);
  await reload();
  assert.equal(await ask(server.at, "a.test", "DNSKEY"), "nodata");
  assert.equal(await ask(server.at, "www.a.test"), "192.0.2.8");
});

test("a restart does not undo the serial increments caused by key changes", async () => {
  const { folder, keygen } = await signedFolder();
  const serial = async (at: Endpoint): Promise<number> =>
    Number((await ask(at, "a.test", "SOA")).split(" ")[2]);
  let last: number;
  {
    await using server = await serve(folder);
    assert.equal(keygen("--zsk"), 0);
    server.signal("SIGHUP");
    await server.until(/configuration reloaded/);
    last = await serial(server.at);
  }
  await using server = await serve(folder);
  const now = await serial(server.at);
  assert.ok(now > last, `${now} > ${last}`);
});
