import assert from "node:assert/strict";
import { KubeClient, TokenFile, connectionFromKubeconfig } from "@meridian/controller";
import { configMapType, secretType } from "@meridian/kube";
import type { ConformanceGroup } from "./conformance-group.ts";
import { configMap } from "./objects.ts";
import { refusal } from "./refusal.ts";

const forbidden = { code: 403, reason: "Forbidden" } as const;
const reading = ["get", "list", "watch"] as const;

/** Authentication and authorization. */
export const access: ConformanceGroup = {
  subject: "access",
  cases: {
    "a client certificate and a token both authenticate": async (fixture) => {
      const { namespace } = fixture;
      for (const by of ["certificate", "token"] as const) {
        const client = await fixture.newClient({ by });
        assert.deepEqual((await client.list(configMapType, { namespace })).items, []);
      }
    },

    "an invalid token is rejected": async (fixture) => {
      const { tls, origin } = connectionFromKubeconfig(
        fixture.runtime,
        fixture.server.kubeconfig("admin", { by: "token" }),
      );
      const client = fixture.use(
        new KubeClient(fixture.runtime, { origin, token: "wrong", ...(tls === undefined ? {} : { tls }) }),
      );
      const { namespace } = fixture;
      await refusal(client.list(configMapType, { namespace }), { code: 401, reason: "Unauthorized" });
    },

    "a user without permissions gets Forbidden, with user, verb and resource": async (fixture) => {
      const client = await fixture.newClient({ user: "restricted" });
      const { namespace } = fixture;
      const refused = await refusal(client.list(secretType, { namespace }), forbidden);
      assert.match(refused.message, /User "restricted" cannot list resource "secrets"/);
      await refusal(client.create(configMapType, configMap({ namespace, name: "one" })), forbidden);
      const watching = client.watch(configMapType, { namespace, resourceVersion: "1" });
      await refusal(watching, forbidden);
    },

    "a user who may read one namespace can run an informer on it": async (fixture) => {
      const { namespace } = fixture;
      await fixture.client.create(configMapType, configMap({ namespace, name: "one" }));
      await fixture.server.allow({ namespace, group: "", resource: "configmaps", verbs: reading });
      for (const by of ["certificate", "token"] as const) {
        const client = await fixture.newClient({ user: "restricted", by });
        await fixture.eventually("the permission takes effect", () =>
          client.list(configMapType, { namespace }),
        );
        const cache = fixture.follow({ client });
        await cache.informer.synced;
        await cache.catchUp();
        await refusal(client.list(configMapType, {}), forbidden);
        await refusal(client.delete(configMapType, { namespace, name: "one" }), forbidden);
      }
    },

    "impersonation uses the impersonated user's permissions": async (fixture) => {
      const { namespace } = fixture;
      const client = await fixture.newClient({ impersonate: { user: "restricted" } });
      const refused = await refusal(client.list(configMapType, { namespace }), forbidden);
      assert.match(refused.message, /User "restricted"/);
      await fixture.server.allow({ namespace, group: "", resource: "configmaps", verbs: reading });
      await fixture.eventually("the permission takes effect", () =>
        client.list(configMapType, { namespace }),
      );
      await refusal(client.create(configMapType, configMap({ namespace, name: "one" })), forbidden);
    },

    "a rejected token is reloaded from its file, and the informer continues": async (fixture) => {
      const { runtime, namespace, server } = fixture;
      await fixture.client.create(configMapType, configMap({ namespace, name: "one" }));
      const connection = connectionFromKubeconfig(runtime, server.kubeconfig("admin", { by: "token" }));
      const right = await connection.credentials?.current(fixture.signal);
      let token = "outdated";
      const readFile = (): Promise<Uint8Array> => Promise.resolve(new TextEncoder().encode(token));
      const credentials = new TokenFile(runtime.clock, { readFile }, "token");
      const client = fixture.use(new KubeClient(runtime, { ...connection, credentials }));
      await refusal(client.list(configMapType, { namespace }), { code: 401, reason: "Unauthorized" });
      const cache = fixture.follow({ client });
      token = (right?.authorization ?? `Bearer ${connection.token}`).slice("Bearer ".length);
      await cache.informer.synced;
      await cache.catchUp();
    },

    "an informer syncs once its user is granted read access": async (fixture) => {
      const { namespace } = fixture;
      await fixture.client.create(configMapType, configMap({ namespace, name: "one" }));
      const client = await fixture.newClient({ user: "restricted" });
      await refusal(client.list(configMapType, { namespace }), forbidden);
      const cache = fixture.follow({ client });
      await fixture.server.allow({ namespace, group: "", resource: "configmaps", verbs: reading });
      await cache.informer.synced;
      await cache.catchUp();
    },
  },
};
