import { gslbType, readFleet, type Gslb } from "@meridian/gslb";
import { findCondition, ingressType, type Condition } from "@meridian/kube";
import {
  createBackend,
  createGslb,
  createIngress,
  createStaticRecords,
  numberedRecords,
} from "./demo-objects.ts";
import { zone } from "./simulated-cluster.ts";
import { openSingleCluster, type SingleCluster } from "./single-cluster.ts";

export const ref = (name: string): { namespace: string; name: string } => ({ namespace: "demo", name });
export const times = <T>(length: number, item: (index: number) => T): T[] =>
  Array.from({ length }, (_, index) => item(index));

export interface BudgetCluster extends Omit<SingleCluster, "client"> {
  readonly createApp: (name: string) => Promise<void>;
  readonly view: () => ReturnType<typeof readFleet>;
  readonly accepted: (name: string) => Promise<Condition>;
  /** Each refused object, as `kind name limit`. */
  readonly refused: () => string[];
  /** Gives the Ingress of `name` more hosts, `<name>0` and so on. */
  readonly setHosts: (name: string, count: number) => Promise<void>;
  readonly createRecords: (name: string, count: number) => Promise<void>;
}

/** One cluster that serves `app`, with room for about 70 hosts. */
export async function openBudgetCluster(budget: Record<string, string> = {}): Promise<BudgetCluster> {
  const { fleet, cluster, settle, answer } = await openSingleCluster({
    MERIDIAN_BUDGET_MIB: "2",
    MERIDIAN_BUDGET_NAMESPACE_MIB: "1",
    ...budget,
  });
  const createApp = async (name: string) => {
    await createBackend(cluster().client, name);
    await createIngress(cluster().client, name, { targets: ["192.0.2.1"] });
    await createGslb(cluster().client, name, { strategy: { type: "roundRobin" } });
  };
  await settle(createApp("app"));
  return {
    fleet,
    cluster,
    settle,
    createApp,
    view: () =>
      fleet.complete(readFleet(fleet.nodes.get("eu")!.runtime, [{ name: "eu", client: cluster().client }])),
    answer,
    accepted: async (name: string) =>
      findCondition(
        (await fleet.complete(cluster().client.get<Gslb>(gslbType, ref(name)))).status!.conditions,
        "Accepted",
      )!,
    refused: () =>
      cluster()
        .operator.readings.budgets!.get("records")!
        .refused.map(({ kind, name, limit }) => `${kind} ${name} ${limit}`),
    setHosts: (name: string, count: number) => {
      const rules = [name, ...times(count, (index) => `${name}${index}`)].map((label) => ({
        host: `${label}.${zone}`,
      }));
      const defaultBackend = { service: { name, port: { number: 80 } } };
      const body = { spec: { defaultBackend, rules } };
      return settle(cluster().client.patch(ingressType, ref(name), { type: "merge", body }));
    },
    createRecords: (name: string, count: number) =>
      settle(createStaticRecords(cluster().client, name, { endpoints: numberedRecords(name, count) })),
  };
}
