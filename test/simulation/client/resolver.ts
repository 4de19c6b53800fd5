import { DnsClient } from "@meridian/dns";
import type { Runtime } from "@meridian/runtime";
import type { Application } from "../fleet/application.ts";
import { between, pick } from "../../support/draws.ts";
import { clientAddress, parentAddress, placeOf, type Tag } from "../fleet/fleet-map.ts";

/** The result of resolving one host. */
export interface Resolution {
  readonly application: Application;
  /** Name server addresses in the parent's referral, or `undefined` if the parent was unreachable. */
  readonly referral: readonly string[] | undefined;
  /** The first delegated server that answered, with its IPv4 and IPv6 targets. */
  readonly answer?: { readonly tag: Tag; readonly targets: readonly string[] } | undefined;
}

export interface ResolvingOptions {
  readonly tags: readonly Tag[];
  readonly applications: readonly Application[];
  /** Whether the faults have ended. The resolver then queries less often. */
  readonly isQuiet: () => boolean;
  readonly onStart: () => void;
  readonly onResolved: (resolution: Resolution) => void;
}

const deadlineMs = 600;

/** Acts as an iterative resolver: queries the parent, then tries each delegated server. Never returns. */
export async function runResolver(runtime: Runtime, options: ResolvingOptions): Promise<void> {
  const client = new DnsClient(runtime, { from: clientAddress });
  const { tags } = options;
  for (;;) {
    await runtime.clock.sleep(between(runtime.random, 500, options.isQuiet() ? 20_000 : 4_000));
    const application = pick(runtime.random, options.applications);
    options.onStart();
    const referral = await queryParent(client, application);
    const answer =
      referral === undefined
        ? undefined
        : await queryDelegated(runtime, client, { application, referral, tags });
    options.onResolved({ application, referral, answer });
  }
}

async function queryParent(
  client: DnsClient,
  { queryName }: Application,
): Promise<readonly string[] | undefined> {
  const servers = [{ address: parentAddress, port: 53 }];
  const verdict = await client.query({ name: queryName, type: "A", servers, deadlineMs });
  if (verdict.state !== "answered") return undefined;
  return verdict.additional.filter(({ type }) => type === "A").map(({ data }) => data);
}

async function queryDelegated(
  runtime: Runtime,
  client: DnsClient,
  of: {
    readonly application: Application;
    readonly referral: readonly string[];
    readonly tags: readonly Tag[];
  },
): Promise<Resolution["answer"]> {
  const { application, referral, tags } = of;
  const delegated = tags.filter((tag) => referral.includes(placeOf(tag).dns.address));
  const first = pick(runtime.random, tags);
  for (const tag of delegated.toSorted((a, b) => Number(b === first) - Number(a === first))) {
    const resolve = (type: string): ReturnType<DnsClient["query"]> =>
      client.query({ name: application.queryName, type, servers: [placeOf(tag).dns], deadlineMs });
    const verdicts = await Promise.all([resolve("A"), resolve("AAAA")]);
    const records = verdicts.map((verdict) => (verdict.state === "answered" ? verdict.records : undefined));
    if (records.includes(undefined)) continue;
    return { tag, targets: records.flatMap((each) => (each ?? []).map(({ data }) => data)) };
  }
  return undefined;
}
