import type { Random } from "@meridian/runtime";
import {
  gslb,
  ingress,
  service,
  slice,
  hijackingEndpoint,
  types,
  type Application,
} from "../fleet/application.ts";
import type { BadObject } from "../fleet/cluster-user.ts";
import { pick } from "../../support/draws.ts";
import { zoneName } from "../fleet/fleet-map.ts";
import type { GslbStrategySpec } from "../fleet/host-policy.ts";

const good: GslbStrategySpec = { type: "roundRobin", dnsTtlSeconds: 5 };

/** Generates an object that a careless or hostile tenant might write. */
export function drawBadObject(random: Random, name: string, applications: readonly Application[]): BadObject {
  const own = `${name}.${zoneName}`;
  const makers: readonly (() => BadObject)[] = [
    () => badGslb(name, "an unknown strategy", { host: own, strategy: { type: "fastest" } }),
    () => badGslb(name, "a negative TTL", { host: own, strategy: { ...good, dnsTtlSeconds: -5 } }),
    () =>
      badGslb(name, "a weight of an unknown cluster", {
        host: own,
        strategy: { ...good, weight: { mars: 3 } },
      }),
    () => badGslb(name, "a host outside every zone", { host: `${name}.example.org`, strategy: good }),
    () =>
      badGslb(name, "a host that ends with a zone's name without being in it", {
        host: `${name}.my${zoneName}`,
        strategy: good,
      }),
    () => badGslb(name, "a host that contains a zone", { host: `${own}.evil.example`, strategy: good }),
    () =>
      badGslb(name, "a host whose localtargets- name is too long", {
        host: `${"long".repeat(13)}.${zoneName}`,
        strategy: good,
      }),
    () =>
      badGslb(name, "a conflicting Gslb for a host", {
        host: pick(random, applications).host,
        strategy: good,
      }),
    () => ({
      name,
      about: "a DNSEndpoint for names that other objects own",
      isGslb: false,
      objects: [
        {
          type: types.endpoint,
          object: hijackingEndpoint(name, [pick(random, applications).host]),
        },
      ],
    }),
  ];
  return pick(random, makers)();
}

function badGslb(
  name: string,
  about: string,
  of: { readonly host: string; readonly strategy: GslbStrategySpec },
): BadObject {
  return {
    name,
    about,
    isGslb: true,
    objects: [
      { type: types.service, object: service(name) },
      { type: types.slice, object: slice(name, true) },
      { type: types.ingress, object: ingress(name, of.host) },
      { type: types.gslb, object: gslb(name, of.strategy) },
    ],
  };
}
