import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../../test/support/eventually.ts";
import { Fleet } from "../../test/support/fleet.ts";
import { enterNamespace } from "../harness/namespace.ts";

// The namespace keeps the wildcard address away from the machine's network.
if (await enterNamespace())
  test("with --lab beyond loopback, the playground serves the lab but not the console", async (t) => {
    const fleet = await Fleet.start({
      args: ["--lab", "0.0.0.0:8090", "--clusters", "1", "--no-examples", "--ephemeral"],
    });
    t.after(() => fleet.stop());
    await eventually("the lab's URL is printed", () => assert.match(fleet.printed, /informer lab is at/));
    assert.doesNotMatch(fleet.printed, /console is at/);
    const url = "http://127.0.0.1:8090/";
    assert.equal((await fetch(`${url}lab/state`)).status, 200);
    for (const path of ["api/events", "api/host?name=a.cloud.example.com"])
      assert.equal((await fetch(url + path)).status, 404, path);
    const headers = { "content-type": "application/json" };
    const body = JSON.stringify({ fault: { kind: "cluster", cluster: "eu" }, active: true });
    assert.equal((await fetch(`${url}api/fault`, { method: "POST", headers, body })).status, 405);
  });
