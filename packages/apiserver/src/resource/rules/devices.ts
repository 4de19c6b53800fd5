/** The resource.k8s.io group, for dynamic resource allocation. */
import { validateDns1123Label, validateDns1123Subdomain } from "@meridian/kube";
import type { ResourceRules } from "../definition.ts";
import { checkDriverName, checkUnique } from "./checks.ts";
import { defaulter, type Defaults, each, ifSet, nonZero, when } from "./defaults.ts";
import { type Field, validator } from "./field.ts";

const tolerations = each({ operator: "Equal" });

const selectionDefaults: Defaults = {
  allocationMode: "ExactCount",
  count: when((request) => request["allocationMode"] === "ExactCount", nonZero(1)),
  tolerations,
};

const claimSpecDefaults: Defaults = {
  devices: { requests: each({ exactly: ifSet(selectionDefaults), firstAvailable: each(selectionDefaults) }) },
};

export const resourceClaimRules: Partial<ResourceRules> = {
  defaults: defaulter({
    spec: claimSpecDefaults,
    status: { allocation: ifSet({ devices: { results: each({ tolerations }) } }) },
  }),
  validate: validator((claim) => {
    if (!claim.isUpdate) checkRequests(claim.at("spec.devices.requests"));
    claim.at("spec").immutable();
  }),
};

export const resourceClaimTemplateRules: Partial<ResourceRules> = {
  defaults: defaulter({ spec: { spec: claimSpecDefaults } }),
  validate: validator((template) => {
    checkRequests(template.at("spec.spec.devices.requests"));
    template.at("spec").immutable();
  }),
};

export const deviceClassRules: Partial<ResourceRules> = {
  validate: validator((deviceClass) => checkSelectors(deviceClass.at("spec.selectors"))),
};

export const resourceSliceRules: Partial<ResourceRules> = {
  validate: validator((slice) => {
    const spec = slice.at("spec");
    checkDriverName(spec.at("driver"));
    spec.at("pool.name").require();
    spec.at("nodeName").ifPresent?.matches(validateDns1123Subdomain);
    spec.at("pool.resourceSliceCount").atLeast(1);
    spec.at("pool.generation").atLeast(0);
    for (const name of ["driver", "pool.name", "nodeName"]) spec.at(name).immutable();
    checkExactlyOne(spec, ["nodeName", "nodeSelector", "allNodes", "perDeviceNodeSelection"]);
    checkNames(spec.at("devices"));
  }),
};

function checkRequests(requests: Field): void {
  checkNames(requests);
  for (const request of requests.items) {
    checkExactlyOne(request, ["exactly", "firstAvailable"]);
    checkNames(request.at("firstAvailable"));
    for (const selection of [request.at("exactly"), ...request.at("firstAvailable").items]) {
      if (selection.isSet) checkSelection(selection);
    }
  }
}

function checkSelection(selection: Field): void {
  selection.at("deviceClassName").require()?.matches(validateDns1123Subdomain);
  checkSelectors(selection.at("selectors"));
  const mode = selection.at("allocationMode");
  mode.oneOf(["All", "ExactCount"]);
  if (mode.text === "All") selection.at("count").ifPresent?.invalid("requires `allocationMode: ExactCount`");
  else selection.at("count").atLeast(1);
}

function checkSelectors(selectors: Field): void {
  for (const selector of selectors.items) {
    selector.at("cel").require()?.at("expression").require();
  }
}

function checkNames(list: Field): void {
  for (const item of list.items) item.at("name").matches(validateDns1123Label);
  checkUnique(list.items, (item) => item.at("name").text);
}

function checkExactlyOne(object: Field, names: readonly string[]): void {
  const count = names.filter((name) => !object.at(name).isEmpty).length;
  const detail = `exactly one of ${names.map((name) => `\`${name}\``).join(", ")} is required`;
  if (count === 0) object.required(detail);
  if (count > 1) object.invalid(detail, null);
}
