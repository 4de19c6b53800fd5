import { ingress, types } from "../../test/simulation/fleet/application.ts";
import { backend, createGslb, createRules, loadOf, pathTo, repeated } from "./load-steps.ts";
import { create, hostOf, indexes, type TenantLoad } from "./tenant-loads.ts";

/**
 * Gslbs that fill the namespace's budget, and then unused objects that fill its share of the informer caches. Served hosts
 * enlarge that share, and these leave most of it free because their Services do not exist.
 *
 * @param scale 1,000 fills the budget under 256 MiB
 */
export function fullBudgetLoads(scale: number): readonly TenantLoad[] {
  const fillCaches = repeated(0.6 * scale, (client, index) => {
    const metadata = { name: `unused-${index}`, annotations: { padding: "x".repeat(200 * scale) } };
    return create(client, types.ingress, { ...ingress(backend.name, hostOf(index)), metadata });
  });
  const manyServices = loadOf("A full budget of Services", {
    "Gslbs name them": repeated(10, (client, gslb) => {
      const rules = indexes(20).map((host) => ({
        host: hostOf(20 * gslb + host),
        http: {
          paths: indexes(Math.ceil(0.4 * scale)).map((path) => pathTo(`s${gslb}-${host}-${path}`, 80)),
        },
      }));
      return createRules(client, `many-${gslb}`, rules);
    }),
    "large unused Ingresses": fillCaches,
  });
  const manyGslbs = loadOf("A full budget of Gslbs", {
    created: repeated(4.3 * scale, (client, index) => createGslb(client, `app-${index}`, `s${index}`)),
    "large unused Ingresses": fillCaches,
  });
  return [manyServices, manyGslbs];
}
