import type { KubeClient } from "@meridian/controller";
import type { ResourceType } from "@meridian/kube";
import { gslb, ingress, service, slice, types } from "../../test/simulation/fleet/application.ts";
import {
  backend,
  createBackend,
  createGslb,
  createRecords,
  createRules,
  loadOf,
  pathTo,
  repeated,
} from "./load-steps.ts";
import { create, hostOf, indexes, setReady, tenantNamespace, type TenantLoad } from "./tenant-loads.ts";

/**
 * Objects that the operator refuses, and objects that are costly for their size.
 *
 * @param scale 1,000 gives the sizes that the documentation states
 */
export function excessiveLoads(scale: number): readonly TenantLoad[] {
  const refused = loadOf("Refused objects", {
    "ACME challenges": repeated(scale / 5, (client, object) => {
      const names = indexes(100).map((index) => `_acme-challenge.${hostOf(100 * object + index)}`);
      const targets = ["a", "b"].map((letter) => letter.repeat(43));
      return createRecords(client, `acme-${object}`, { names, recordType: "TXT", targets });
    }),
    "DNSEndpoints with the same names": repeated(scale / 2, (client, object) =>
      createRecords(client, `same-${object}`, { names: indexes(20).map((index) => `same.${hostOf(index)}`) }),
    ),
    "a Gslb over the budget": async (client) => {
      const rules = indexes(15 * scale).map((index) => ({ host: hostOf(index) }));
      await create(client, types.ingress, { ...ingress("large", ""), spec: { rules } });
      await create(client, types.gslb, gslb("large", { type: "roundRobin" }));
    },
    "names with 114 labels": repeated(2, (client, object) => {
      const names = indexes(4 * scale).map((index) => "a.".repeat(110) + hostOf(2 * index + object));
      return createRecords(client, `deep-${object}`, { names });
    }),
    "small Gslbs over the budget": repeated(scale, (client, index) => createGslb(client, `refused-${index}`)),
  });
  const costly = loadOf("Costly objects", {
    "a Service with many endpoints": async (client) => {
      await createBackend(client);
      await repeated(20, (_, index) => createSlice(client, index, scale))(client);
    },
    "Gslbs for that Service": repeated(scale / 10, (client, index) => createGslb(client, `app-${index}`)),
    "its endpoints flap": repeated(scale, (client, index) => setReady(client, backend, index % 2 === 1)),
    "unused Ingresses": repeated(5 * scale, (client, index) =>
      create(client, types.ingress, ingress(`unused-${index}`, hostOf(index))),
    ),
    "selectors without label values": repeated(scale / 50, (client, index) => {
      const { spec, ...rest } = gslb(`selector-${index}`, { type: "roundRobin" });
      const matchExpressions = [{ key: `app-${index}`, operator: index % 2 ? "Exists" : "DoesNotExist" }];
      const resourceRef = { apiVersion: "networking.k8s.io/v1", kind: "Ingress", matchExpressions };
      return create(client, types.gslb, { ...rest, spec: { ...spec, resourceRef } });
    }),
  });
  const complex = loadOf("Complex references", {
    "hosts that share many paths": (client) =>
      createRules(client, "paths", [
        { http: { paths: indexes(5 * scale).map((index) => pathTo(`s${index % 500}`, 80)) } },
        ...indexes(5 * scale).map((index) => ({ host: hostOf(index) })),
      ]),
    "paths to many ports": async (client) => {
      const ports = indexes(5 * scale).map((index) => ({ name: `p${index}`, port: index + 1 }));
      await create(client, types.service, { ...service("ports"), spec: { ports } });
      const paths = ports.map(({ port }) => pathTo("ports", port));
      await createRules(client, "ports", [{ host: hostOf(0), http: { paths } }]);
    },
    "Gslbs for one large Ingress": async (client) => {
      const rules = indexes(9.5 * scale).map((index) => ({
        host: hostOf(index),
        http: { paths: [pathTo(`s${index}`, 80)] },
      }));
      await createRules(client, "large", rules);
      await repeated(scale / 5, (_, index) =>
        create(client, types.gslb, {
          ...gslb("large", { type: "roundRobin" }),
          metadata: { name: `copy-${index}` },
        }),
      )(client);
    },
  });
  return [refused, costly, complex, editedObjects(scale)];
}

/** These edits arrive in the same watches as the failovers, while a large Gslb keeps the operator busy. */
function editedObjects(scale: number): TenantLoad {
  const large = indexes(4).map((index) => `large-${index}`);
  const medium = indexes(20).map((index) => `medium-${index}`);
  const editAll = (type: ResourceType, names: readonly string[]) =>
    repeated((names.length * scale) / 100, async (client, index) => {
      const place = { namespace: tenantNamespace, name: names[index % names.length]! };
      await client.patch(type, place, {
        type: "merge",
        body: { metadata: { labels: { edit: `${index}` } } },
      });
      await setReady(client, backend, index % 4 < 2);
    });
  const rules = (count: number): readonly object[] =>
    indexes(count).map((index) => ({ host: hostOf(index), http: { paths: [pathTo(backend.name, 80)] } }));
  return loadOf("Edits of large objects", {
    "the objects are created": async (client) => {
      await create(client, types.service, service(backend.name));
      await create(client, types.slice, slice(backend.name, true));
      await createRules(client, "busy", rules(2 * scale));
      const ports = indexes(5 * scale).map((index) => ({ name: `p${index}`, port: index + 1 }));
      for (const name of large) {
        await create(client, types.ingress, { ...ingress(name, ""), spec: { rules: rules(5 * scale) } });
        await create(client, types.service, { ...service(name), spec: { ports } });
      }
      for (const name of medium)
        await create(client, types.ingress, { ...ingress(name, ""), spec: { rules: rules(1.5 * scale) } });
    },
    "large Ingresses keep changing": editAll(types.ingress, large),
    "medium Ingresses keep changing": editAll(types.ingress, medium),
    "large Services keep changing": editAll(types.service, large),
  });
}

function createSlice(client: KubeClient, number: number, size: number): Promise<unknown> {
  const { metadata, ...rest } = slice(backend.name, true);
  const endpoints = indexes(size).map((index) => ({
    addresses: [`10.${number}.${index >> 8}.${index & 255}`],
    conditions: { ready: true },
  }));
  return create(client, types.slice, {
    ...rest,
    metadata: { ...metadata, name: `backend-${number}` },
    endpoints,
  });
}
