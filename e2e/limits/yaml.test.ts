import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { before, test } from "node:test";
import { output } from "../../test/support/command.ts";
import { freePort } from "../../test/support/free-port.ts";
import { describeLimits, folder, server, start, untilLogged } from "./harness.ts";

const longList = `a: [${"1,".repeat(1_400_000)}1]\n`;

await describeLimits("YAML in files and requests", () => {
  before(() => writeFile(`${folder}/long.yaml`, longList));

  for (const command of ["dns --config", "operator --config", "operator --kubeconfig", "types"])
    for (const [file, cause] of [
      ["/data/long.yaml", /exceeds the limit of \d+ keys/],
      ["/dev/zero", /exceeds the limit of 32 MiB/],
    ] as const)
      test(`${command} refuses ${file}, and names it and the limit`, async () => {
        await using container = await start(`${command} ${file}`);
        assert.equal(await container.exited, 1, container.log());
        assert.ok(container.log().includes(file), container.log());
        assert.match(container.log(), cause);
      });

  test("the API server refuses long YAML, and shortens a long list of errors", async () => {
    const port = await freePort();
    await writeFile(`${folder}/token`, "test-token");
    await using container = await start(
      `apiserver --data /data/api --port ${port} --token-file /data/token`,
      512,
    );
    await untilLogged(container, /^kubeconfig: /m);
    const post = (type: string, stdin: string): Promise<string> => {
      const headers = ["-H", "Authorization: Bearer test-token", "-H", `Content-Type: application/${type}`];
      const url = `https://${server}:${port}/api/v1/namespaces/default/configmaps`;
      const args = ["-sS", "--cacert", `${folder}/api/ca.crt`, ...headers, "--data-binary", "@-", url];
      return output("curl", args, { stdin });
    };
    assert.match(await post("yaml", longList), /exceeds the limit of 150000 keys.*"code": ?400/s);
    const directives = Array.from({ length: 10_000 }, (_, index) => `%TAG !a${index}! x\n`).join("");
    assert.match(
      await post("yaml", `%YAML 1.1\n${directives}${"---\n".repeat(10_000)}`),
      /exceeds the limit/,
    );
    const duplicates = Array.from({ length: 1_000 }, (_, index) => `"a${index}":1,"a${index}":1`).join();
    assert.match(
      await post("json", `{"metadata":{"name":"b"},"${"k".repeat(1e6)}":{${duplicates}}}`),
      /"uid"/,
    );
    const labels = Object.fromEntries(Array.from({ length: 20_000 }, (_, index) => [`!${index}`, "x"]));
    const invalid = await post("json", JSON.stringify({ metadata: { name: "a", labels } }));
    assert.match(invalid, /"code": ?422/);
    assert.ok(invalid.length < 256 * 1024, `${invalid.length} characters`);
  });
});
