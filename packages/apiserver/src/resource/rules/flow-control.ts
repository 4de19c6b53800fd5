/** The flowcontrol.apiserver.k8s.io group. Its objects are stored, but do not affect requests. */
import { validateDns1123Subdomain } from "@meridian/kube";
import type { ResourceRules } from "../definition.ts";
import { defaulter, ifSet, nonZero } from "./defaults.ts";
import { type Field, validator } from "./field.ts";

export const flowSchemaRules: Partial<ResourceRules> = {
  defaults: defaulter({ spec: { matchingPrecedence: nonZero(1_000) } }),
  validate: validator((schema) => {
    const spec = schema.at("spec");
    spec.at("matchingPrecedence").between(schema.at("metadata.name").text === "exempt" ? 1 : 2, 10_000);
    spec.at("distinguisherMethod.type").oneOf(["ByNamespace", "ByUser"]);
    spec.at("priorityLevelConfiguration.name").require()?.matches(validateDns1123Subdomain);
    for (const rule of spec.at("rules").items) {
      rule.at("subjects").require();
      for (const subject of rule.at("subjects").items)
        subject.at("kind").oneOf(["Group", "ServiceAccount", "User"]);
      for (const resources of rule.at("resourceRules").items) {
        for (const name of ["verbs", "apiGroups", "resources"]) resources.at(name).require();
        if (resources.at("clusterScope").isEmpty)
          resources.at("namespaces").require("must be set unless `clusterScope` is true");
      }
      if (rule.at("resourceRules").isEmpty && rule.at("nonResourceRules").isEmpty) {
        rule.required("needs resourceRules or nonResourceRules");
      }
    }
  }),
};

export const priorityLevelRules: Partial<ResourceRules> = {
  defaults: defaulter({
    spec: {
      exempt: ifSet({ nominalConcurrencyShares: 0, lendablePercent: 0 }),
      limited: ifSet({
        nominalConcurrencyShares: 30,
        lendablePercent: 0,
        limitResponse: {
          queuing: ifSet({ queues: nonZero(64), handSize: nonZero(8), queueLengthLimit: nonZero(50) }),
        },
      }),
    },
  }),
  validate: validator((level) => {
    const type = level.at("spec.type");
    const limited = level.at("spec.limited");
    if ((type.text === "Exempt") !== (level.at("metadata.name").text === "exempt")) {
      type.invalid("must be 'Exempt' for the level named 'exempt', and 'Limited' for any other");
    }
    type.require()?.oneOf(["Exempt", "Limited"]);
    if (type.text === "Exempt") limited.ifPresent?.forbidden("may only be set when `type` is 'Limited'");
    if (type.text === "Limited" && limited.require("must be set when `type` is 'Limited'"))
      checkLimited(limited);
  }),
};

function checkLimited(limited: Field): void {
  limited.at("nominalConcurrencyShares").atLeast(0);
  limited.at("lendablePercent").between(0, 100);
  limited.at("borrowingLimitPercent").atLeast(0);
  const type = limited.at("limitResponse.type");
  const queuing = limited.at("limitResponse.queuing");
  type.require()?.oneOf(["Queue", "Reject"]);
  if (type.text === "Reject") queuing.ifPresent?.forbidden("may only be set when `type` is 'Queue'");
  if (type.text === "Queue" && queuing.require("must be set when `type` is 'Queue'")) {
    queuing.at("queues").atLeast(1);
    queuing.at("queueLengthLimit").atLeast(1);
    queuing.at("handSize").between(1, queuing.at("queues").number);
  }
}
