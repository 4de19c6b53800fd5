import assert from "node:assert/strict";
import { chmod, mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { after, before, describe, test } from "node:test";
import { meridianMain } from "../test/support/child-server.ts";
import { applicationManifest, hostOf } from "./harness/application.ts";
import { output } from "../test/support/command.ts";
import { startContainer } from "../test/support/container.ts";
import { dig } from "../test/support/dig.ts";
import { eventually } from "../test/support/eventually.ts";
import { buildImage, imageAbsence, type Image } from "../test/support/image.ts";
import { Terminal } from "./harness/terminal.ts";

const memoryLimitBytes = 128 * 2 ** 20;
const application = { name: "web", strategy: "{ type: roundRobin }" };
let image: Image;

describe("the image under runc", { skip: (await imageAbsence()) ?? false }, () => {
  before(async () => {
    image = await buildImage();
  });

  test("runs as PID 1 and uid 65532, on a read-only root, and sees its memory limit", async () => {
    const script = `fs.mkdir("/x", ({ code }) => console.log(process.pid, process.getuid(), code, process.constrainedMemory()))`;
    await using container = await startContainer(image, {
      command: ["node", "-e", script],
      memoryLimitBytes,
    });
    assert.equal(await container.exited, 0);
    assert.equal(container.log(), `1 65532 EROFS ${memoryLimitBytes}\n`);
  });

  test("is killed above its memory limit", async () => {
    const command = ["node", "-e", `Buffer.alloc(${2 * memoryLimitBytes}, 1)`];
    await using container = await startContainer(image, { command, memoryLimitBytes });
    assert.equal(await container.exited, 137);
    assert.ok((await container.memory()).oomKills > 0);
  });

  test("starts the operator by default, which names a missing setting and exits with 1", async () => {
    await using container = await startContainer(image);
    assert.equal(await container.exited, 1);
    assert.match(container.log(), /CLUSTER_GEO_TAG/);
  });

  describe("against an API server", () => {
    let apiServer: Terminal;
    let folder: string;
    let kubeconfig: string;

    before(async () => {
      folder = await mkdtemp(`${tmpdir()}/meridian-image-`);
      const command = `node "${meridianMain}" apiserver --data api --port 0`;
      apiServer = new Terminal({ folder, environment: process.env, command });
      await apiServer.read(/^kubeconfig: /m);
      kubeconfig = `${folder}/api/kubeconfig`;
      await chmod(kubeconfig, 0o644);
      const kubectl = (args: string, stdin = ""): Promise<string> =>
        output("kubectl", [`--kubeconfig=${kubeconfig}`, `--cache-dir=${folder}`, ...args.split(" ")], {
          stdin,
        });
      await using crds = await startContainer(image, { args: ["crds"] });
      assert.equal(await crds.exited, 0);
      await kubectl("create -f -", crds.log());
      await eventually("the CRDs are served", () => kubectl("apply -f -", applicationManifest(application)));
      await kubectl("-n e2e annotate gslbs.k8gb.io web k8gb.io/exposed-ip-addresses=192.0.2.1");
    });
    after(async () => {
      await apiServer.interrupt();
      await rm(folder, { recursive: true });
    });

    // OpenShift assigns an arbitrary uid with group 0.
    for (const user of [{}, { uid: 1_000_680_000, gid: 0 }]) {
      test(`answers through the mmsg datapath and stops at SIGTERM, as uid ${user.uid ?? 65532}`, async () => {
        const server = "127.0.77.1";
        await using container = await startContainer(image, {
          ...user,
          memoryLimitBytes,
          cpuLimit: 1,
          args: ["operator", "--kubeconfig=/kubeconfig", "--datapath=mmsg", `--listen=${server}:5353`],
          mounts: [{ source: kubeconfig, destination: "/kubeconfig" }],
          env: {
            CLUSTER_GEO_TAG: "eu",
            DNS_ZONES: "example.com:cloud.example.com:30",
            EDGE_DNS_SERVERS: `${server}:9`,
            MERIDIAN_DNS_ADDRESSES: server,
            METRICS_ADDRESS: `${server}:8080`,
            POD_NAMESPACE: "e2e",
          },
        });
        for (const transport of ["+notcp", "+tcp"])
          await eventually(
            `an answer with ${transport}`,
            async () => {
              assert.ok(container.running, container.log());
              const answer = await dig({
                server,
                port: 5353,
                name: hostOf(application),
                options: [transport],
              });
              assert.deepEqual(answer.addresses, ["192.0.2.1"], container.log());
            },
            { withinMs: 60_000 },
          );
        assert.match(await readFile(`/proc/${container.pid}/status`, "utf8"), /^CapBnd:\s+0+$/m);
        assert.equal(await container.stop(), 0, container.log());
        assert.match(container.log(), /Gracefully finished/);
        assert.doesNotMatch(container.log(), /EROFS|EACCES/);
      });
    }
  });
});
