import assert from "node:assert/strict";
import { chmod, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { after, before, describe } from "node:test";
import { ChildServer, meridianCommand } from "../../test/support/child-server.ts";
import { startContainer, type Container } from "../../test/support/container.ts";
import { eventually } from "../../test/support/eventually.ts";
import { buildImage, imageAbsence, type Image } from "../../test/support/image.ts";

export const server = "127.0.0.1";
export const zoneHead =
  "$TTL 60\n@ SOA ns.test. admin.test. 1 60 60 3600 60\n@ NS ns.test.\nwww A 192.0.2.1\n";
export const secret: string = Buffer.alloc(32, 1).toString("base64");
export const keyText: string = `key "meridian-peers" { algorithm hmac-sha256; secret "${secret}"; };\n`;
/** Both are set before the tests of `describeLimits` run. */
export let image: Image;
export let folder: string;

/** Declares tests that run the image under a cgroup memory limit. */
export async function describeLimits(subject: string, tests: () => void): Promise<void> {
  describe(`limits of ${subject} under a cgroup`, { skip: (await imageAbsence()) ?? false }, () => {
    before(async () => {
      image = await buildImage();
      folder = await mkdtemp(`${tmpdir()}/meridian-limits-`);
      await chmod(folder, 0o777);
      await writeFile(`${folder}/peers.key`, keyText);
    });
    after(() => rm(folder, { recursive: true, force: true }));
    tests();
  });
}

/** Runs `meridian` with the test's folder as `/data`. */
export function start(args: string, memoryLimitMiB = 256, env = {}): Promise<Container> {
  return startContainer(image, {
    args: args.split(" "),
    memoryLimitBytes: memoryLimitMiB * 2 ** 20,
    mounts: [{ source: folder, destination: "/data", isWritable: true }],
    env: {
      CLUSTER_GEO_TAG: "eu",
      DNS_ZONES: "example.com:cloud.example.com:30",
      EDGE_DNS_SERVERS: `${server}:9`,
      ...env,
    },
  });
}

export async function untilLogged(container: Container, pattern: RegExp): Promise<void> {
  await eventually(`the log has ${pattern}`, () => assert.match(container.log(), pattern), {
    withinMs: 60_000,
  });
}

/** Serves a zone outside any memory limit, to those who have the key. */
export async function startLargePrimary(
  origin: string,
  port: number,
  hostCount = 60_000,
): Promise<ChildServer> {
  const hosts = Array.from(
    { length: hostCount },
    (_, index) => `p${index} A 192.0.2.2\np${index} TXT "v=1" "strategy=roundRobin"\n`,
  );
  await writeFile(`${folder}/large.zone`, `${zoneHead}--cluster TXT "v=1"\n${hosts.join("")}`);
  const zones = [{ origin, file: "large.zone", transfers: [{ key: "meridian-peers" }] }];
  const config = { listen: [`${server}:${port}`], keys: [{ file: "peers.key" }], zones };
  await writeFile(`${folder}/primary.yaml`, JSON.stringify(config));
  return ChildServer.start([...meridianCommand, "dns", "--config", `${folder}/primary.yaml`], /^Serving/m);
}
