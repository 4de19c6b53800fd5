import { test } from "node:test";
import type { Informer } from "@meridian/controller";
import { HandlerHistory, refusals } from "@meridian/controller/testing";
import type { CutKind } from "@meridian/controller/testing";
import type { ConfigMap } from "@meridian/kube";
import type { CrashKind } from "@meridian/runtime/sim";
import * as fc from "fast-check";
import { ApiFixture, everything } from "./api-fixture.ts";
import type { RecordedObject } from "./store-recorder.ts";

const runs = Number(process.env["MERIDIAN_RUNS"] ?? 60);
const seed = Number(process.env["MERIDIAN_SEED"] ?? 20_261_130);

/** One step of a random program that drives the API server, the network and the clients. */
type Act =
  | { readonly do: "write" | "remove" | "write remotely"; readonly name: string; readonly shown: boolean }
  | { readonly do: "pass" | "hold"; readonly ms: number }
  | { readonly do: "cut"; readonly how: CutKind }
  | { readonly do: "repeat"; readonly back: number }
  | { readonly do: "refuse"; readonly how: "expired" | "busy" | "broken" | "unavailable" }
  | { readonly do: "crash"; readonly how: CrashKind }
  | {
      readonly do:
        "tick" | "compact" | "garbage" | "partition" | "heal" | "start" | "stop" | "late copy" | "handler";
    };

const objectAct = fc.record({
  do: fc.constantFrom("write" as const, "write" as const, "write remotely" as const, "remove" as const),
  name: fc.constantFrom("a", "b", "c", "d"),
  shown: fc.boolean(),
});

const act: fc.Arbitrary<Act> = fc.oneof(
  { weight: 10, arbitrary: objectAct },
  {
    weight: 7,
    arbitrary: fc.record({
      do: fc.constantFrom("pass" as const, "pass" as const, "pass" as const, "hold" as const),
      ms: fc.constantFrom(1, 5, 50, 1_500, 40_000),
    }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      do: fc.constant("cut" as const),
      how: fc.constantFrom<CutKind>("clean", "inside", "broken"),
    }),
  },
  { weight: 2, arbitrary: fc.record({ do: fc.constant("repeat" as const), back: fc.nat(5) }) },
  {
    weight: 1,
    arbitrary: fc.record({
      do: fc.constant("refuse" as const),
      how: fc.constantFrom("expired" as const, "busy" as const, "broken" as const, "unavailable" as const),
    }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      do: fc.constant("crash" as const),
      how: fc.constantFrom<CrashKind>("power", "process"),
    }),
  },
  {
    weight: 6,
    arbitrary: fc.record({
      do: fc.constantFrom(
        "tick" as const,
        "compact" as const,
        "garbage" as const,
        "partition" as const,
        "heal" as const,
        "start" as const,
        "stop" as const,
        "late copy" as const,
        "handler" as const,
      ),
    }),
  },
);

const isShown = (object: RecordedObject): boolean => object.metadata.labels?.["shown"] === "yes";

interface Scenario {
  readonly seed: number;
  readonly watchList: boolean;
  readonly pageSize: number;
  readonly shortHistory: boolean;
}

async function play(acts: readonly Act[], scenario: Scenario): Promise<void> {
  const fixture = await ApiFixture.start({
    seed: scenario.seed,
    ...(scenario.shortHistory ? { retention: { revisionsMin: 2, revisionsMax: 8, ageMs: 1_000 } } : {}),
  });
  for (const name of ["a", "b", "c"]) fixture.write(name, { shown: "yes" });
  const { pageSize, watchList } = scenario;
  const caches = new Map<Informer<ConfigMap>, (object: RecordedObject) => boolean>();
  const histories: { readonly cache: Informer<ConfigMap>; readonly history: HandlerHistory<ConfigMap> }[] =
    [];
  const listen = (cache: Informer<ConfigMap>): void => {
    const history = new HandlerHistory<ConfigMap>();
    cache.addHandler(history.handler);
    histories.push({ cache, history });
  };
  const follow = (selected: boolean): void => {
    const selects = selected ? isShown : everything;
    const selector = selected ? { labelSelector: "shown=yes" } : {};
    const cache = fixture.follow({ pageSize, watchList, ...selector }, selects);
    caches.set(cache, selects);
    listen(cache);
  };
  follow(false);
  follow(true);

  for (const step of acts) {
    switch (step.do) {
      case "write":
        fixture.write(step.name, step.shown ? { shown: "yes" } : {});
        break;
      case "write remotely":
        fixture.writeRemotely(step.name);
        break;
      case "remove":
        fixture.remove(step.name);
        break;
      case "pass":
        await fixture.pass(step.ms);
        break;
      case "hold":
        fixture.box.hold(step.ms);
        break;
      case "cut":
        fixture.box.cutWatches(step.how);
        break;
      case "repeat":
        fixture.box.repeat(step.back);
        break;
      case "refuse":
        fixture.box.befallRequest({ do: "refuse", with: refusals[step.how] });
        break;
      case "garbage":
        fixture.box.forge("<html>502 Bad Gateway</html>\n");
        break;
      case "tick":
        fixture.tick();
        break;
      case "compact":
        fixture.compact();
        break;
      case "partition":
        fixture.simulation.partition("client", "server");
        break;
      case "heal":
        fixture.simulation.heal();
        break;
      case "crash":
        fixture.crashServer(step.how);
        break;
      case "start":
        await fixture.startServer();
        break;
      case "stop":
        await fixture.stopServer();
        break;
      case "late copy":
        if (caches.size < 5) follow(caches.size % 2 === 0);
        break;
      case "handler": {
        const [cache] = caches.keys();
        if (cache !== undefined) listen(cache);
        break;
      }
    }
  }
  await fixture.settle(caches);
  for (const { cache, history } of histories) history.check(cache.lister.list());
  await fixture.stop();
}

test(`the cache matches the store at its resource version under any server or network fault (${runs} programs, seed ${seed})`, async () => {
  await fc.assert(
    fc.asyncProperty(
      fc.array(act, { maxLength: 50, size: "max" }),
      fc.record({
        seed: fc.nat(1_000_000),
        watchList: fc.boolean(),
        pageSize: fc.constantFrom(1, 2, 500),
        shortHistory: fc.boolean(),
      }),
      play,
    ),
    { numRuns: runs, seed },
  );
});
