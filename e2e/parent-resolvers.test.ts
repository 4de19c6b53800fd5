import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { exposedAddress, hostOf, type ApplicationOptions } from "./harness/application.ts";
import { DelegatedFleet, fleetTags, secondZone, ownRecordsOnly } from "./harness/delegated-fleet.ts";
import { eventually, throughout } from "../test/support/eventually.ts";
import { enterNamespace, heal, silence } from "./harness/namespace.ts";
import { rootResolvers, RunningResolver } from "./harness/root-resolvers.ts";
import { withCommands } from "./harness/with-commands.ts";

// Resolvers start at a root server and follow the delegation that the clusters wrote to a parent zone in BIND,
// including while one cluster is down, drops packets or refuses queries.

const app = { name: "resolved", strategy: "{ type: roundRobin, dnsTtlSeconds: 1 }" };
const dual = { name: "dual", strategy: "{ type: failover, primaryGeoTag: eu, dnsTtlSeconds: 1 }" };
const below = { ...app, name: "deep", host: "a.b.cloud.example.com" };
const second = { ...app, name: "further", host: `further.${secondZone}` };
const [eu, us, za] = [exposedAddress["eu"]!, exposedAddress["us"]!, exposedAddress["za"]!];
const all = [eu, us, za].toSorted();

/** How long an answer must stay correct. This spans several TTLs. */
const tryMs = 4_000;

if (await enterNamespace()) {
  const commands = ["named", "tsig-keygen", "dig", "kubectl", "openssl", "ip", "nft"];
  await withCommands([...commands, ...rootResolvers.map(({ command }) => command)], {
    subject: "resolvers over a parent zone in BIND",
    define,
  });
}

function define(): void {
  let fleet: DelegatedFleet;
  const running = new Map<string, RunningResolver>();

  const each = async (
    check: (resolver: RunningResolver, command: string) => Promise<void>,
  ): Promise<void> => {
    await Promise.all(
      [...running].map(async ([command, resolver]) => {
        try {
          await check(resolver, command);
        } catch (error) {
          throw new Error(`${textOf(error)}; ${command} logged:\n${await resolver.logTail()}`, {
            cause: error,
          });
        }
      }),
    );
  };
  /** Waits for the named clusters to agree, then checks that every resolver returns that answer and keeps doing so. */
  const resolves = async (
    application: ApplicationOptions,
    wanted: readonly string[],
    names: readonly string[],
  ): Promise<void> => {
    await fleet.answers(application, wanted, names);
    await each(async (resolver, command) => {
      const check = async (): Promise<void> => {
        const { status, addresses } = await resolver.query(hostOf(application));
        assert.equal(status, "NOERROR");
        assert.deepEqual(addresses, wanted.toSorted());
      };
      await eventually(`${command} answers ${wanted.join(" ")}`, check);
      await throughout(`${command} goes on answering`, check, { forMs: tryMs });
    });
  };

  before(async () => {
    fleet = await DelegatedFleet.start({ grants: ownRecordsOnly });
    await Promise.all(
      fleetTags.map((tag) =>
        fleet.join(tag, {
          settings: {
            MERIDIAN_RFC2136_SERVERS: fleet.parent.address,
            MERIDIAN_RFC2136_KEY_FILE: fleet.parent.keyFile(`${tag}-key`),
          },
        }),
      ),
    );
    await fleet.delegates(fleetTags);
    for (const application of [app, dual, below]) await fleet.deploy(application);
    await fleet.answers(app, all);
    for (const resolver of rootResolvers)
      running.set(
        resolver.command,
        await RunningResolver.start(resolver, { root: fleet.parent.root, known: hostOf(app) }),
      );
  });
  after(async () => {
    for (const resolver of running.values()) await resolver[Symbol.asyncDispose]();
    await fleet[Symbol.asyncDispose]();
  });

  test("the addresses of all healthy clusters are returned", () => resolves(app, all, fleetTags));

  test("an IPv4-only name gets NODATA for AAAA and still resolves for A", () =>
    each(async (resolver) => {
      for (let round = 0; round < 3; round++) {
        const absent = await resolver.query(hostOf(app), "AAAA");
        assert.deepEqual([absent.status, absent.addresses], ["NOERROR", []]);
        assert.deepEqual((await resolver.query(hostOf(app))).addresses, all);
      }
    }));

  test("an empty non-terminal gets NODATA, and an NXDOMAIN does not affect other names", () =>
    each(async (resolver) => {
      assert.equal((await resolver.query("b.cloud.example.com")).status, "NOERROR");
      assert.deepEqual((await resolver.query(hostOf(below))).addresses, all);
      assert.equal((await resolver.query("nosuch.cloud.example.com")).status, "NXDOMAIN");
      assert.equal((await resolver.query(`x.${hostOf(app)}`)).status, "NXDOMAIN");
      assert.deepEqual((await resolver.query(hostOf(app))).addresses, all);
    }));

  test("a host without targets gets NODATA, and other hosts still resolve", async () => {
    for (const tag of fleetTags) await fleet.setReady(tag, app.name, false);
    await each((resolver, command) =>
      eventually(`${command} has no data`, async () => {
        const { status, addresses } = await resolver.query(hostOf(app));
        assert.deepEqual([status, addresses], ["NOERROR", []]);
      }),
    );
    await each(async (resolver) => assert.deepEqual((await resolver.query(hostOf(below))).addresses, all));
    for (const tag of fleetTags) await fleet.setReady(tag, app.name, true);
    await resolves(app, all, fleetTags);
  });

  test("A and AAAA answers come from the same selected clusters", async () => {
    const answered = (a: readonly string[], aaaa: readonly string[]): Promise<void> =>
      each((resolver, command) =>
        eventually(`${command} answers ${[...a, ...aaaa].join(" ")}`, async () => {
          assert.deepEqual((await resolver.query(hostOf(dual))).addresses, a);
          assert.deepEqual((await resolver.query(hostOf(dual), "AAAA")).addresses, aaaa);
        }),
      );
    await fleet.expose("eu", dual.name, [eu, "2001:db8::1"]);
    await fleet.expose("us", dual.name, [us, "2001:db8::2"]);
    await answered([eu], ["2001:db8::1"]);
    // An IPv4-only primary does not fail over to another cluster for IPv6.
    await fleet.expose("eu", dual.name, [eu]);
    await answered([eu], []);
    await fleet.setReady("eu", dual.name, false);
    await answered([us, za].toSorted(), ["2001:db8::2"]);
  });

  test("the other clusters answer every query while one cluster's port is closed", async () => {
    await fleet.cluster("za").kill();
    await resolves(app, [eu, us], ["eu", "us"]);
    await fleet.cluster("za").restart();
    await resolves(app, all, fleetTags);
  });

  test("the other clusters answer every query while one cluster drops packets", async () => {
    await silence(fleet.cluster("za").address, 53);
    await resolves(app, [eu, us], ["eu", "us"]);
    await heal();
    await resolves(app, all, fleetTags);
  });

  test("the other clusters answer while one is still delegated but refuses the zone", async () => {
    await fleet.serveSecondZone({ doFinalize: false });
    await fleet.delegates(fleetTags, secondZone);
    await fleet.deploy(second);
    await fleet.answers(second, all);
    const refusing = fleet.cluster("za");
    await refusing.kubectl(["delete", "zonedelegation/cloud2-example-com", "--timeout=60s"]);
    await eventually("za refuses", async () => {
      assert.equal((await refusing.dig(second.host)).status, "REFUSED");
    });
    await fleet.delegatesNow(fleetTags, secondZone);
    await resolves(second, [eu, us], ["eu", "us"]);
  });
}

function textOf(error: unknown): string {
  const { message, cause } = error as Error;
  return cause === undefined ? message : `${message}: ${textOf(cause)}`;
}
