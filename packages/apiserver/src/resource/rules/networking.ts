/** NetworkPolicy, IPAddress and ServiceCIDR. */
import {
  cidrContains,
  isJsonArray,
  parseCidr,
  validateDns1123Subdomain,
  validatePathSegmentName,
} from "@meridian/kube";
import type { ResourceRules } from "../definition.ts";
import { checkOnePerFamily, validateCanonicalIp, validateCidr } from "./addresses.ts";
import { checkLabelSelector, checkPortOrName, protocols } from "./checks.ts";
import { defaulter, derived, each } from "./defaults.ts";
import { type Field, validator } from "./field.ts";

const policyRuleDefaults = each({ ports: each({ protocol: "TCP" }) });

export const networkPolicyRules: Partial<ResourceRules> = {
  defaults: defaulter({
    spec: {
      ingress: policyRuleDefaults,
      egress: policyRuleDefaults,
      policyTypes: derived(({ egress }) =>
        isJsonArray(egress) && egress.length > 0 ? ["Ingress", "Egress"] : ["Ingress"],
      ),
    },
  }),
  validate: validator((policy) => {
    const spec = policy.at("spec");
    checkLabelSelector(spec.at("podSelector"));
    for (const rule of [...spec.at("ingress").items, ...spec.at("egress").items]) {
      for (const port of rule.at("ports").items) checkPortRange(port);
      for (const peer of [...rule.at("from").items, ...rule.at("to").items]) checkPeer(peer);
    }
    const types = spec.at("policyTypes");
    if (types.items.length > 2) types.invalid("may not specify more than two policyTypes");
    else for (const type of types.items) type.oneOf(["Ingress", "Egress"]);
  }),
};

function checkPortRange(range: Field): void {
  const port = range.at("port");
  const end = range.at("endPort");
  range.at("protocol").oneOf(protocols);
  if (port.isSet) checkPortOrName(port);
  if (typeof port.value === "number") end.between(port.number, 65_535);
  else if (end.isSet) end.invalid("may only be specified when `port` is a number");
}

function checkPeer(peer: Field): void {
  const selectors = [peer.at("podSelector"), peer.at("namespaceSelector")].filter(({ isSet }) => isSet);
  for (const selector of selectors) checkLabelSelector(selector);
  const block = peer.at("ipBlock");
  if (!block.isSet) {
    if (selectors.length === 0) peer.required("must specify a peer");
    return;
  }
  if (selectors.length > 0) peer.forbidden("may not specify both ipBlock and another peer");
  block.at("cidr").require()?.matches(validateCidr);
  const outer = parseCidr(block.at("cidr").text);
  if (outer === undefined) return;
  for (const except of block.at("except").items) {
    except.matches(validateCidr);
    const inner = parseCidr(except.text);
    if (inner && !(cidrContains(outer, inner.address) && inner.prefixLength > outer.prefixLength)) {
      except.invalid("must be a strict subset of `cidr`");
    }
  }
}

export const ipAddressRules: Partial<ResourceRules> = {
  validate: validator((address) => {
    address.at("metadata.name").matches(validateCanonicalIp);
    const parent = address.at("spec.parentRef");
    parent.immutable();
    if (!parent.isSet) return parent.required();
    parent.at("group").ifPresent?.matches(validateDns1123Subdomain);
    for (const field of [parent.at("resource"), parent.at("name")]) {
      field.require()?.matches(validatePathSegmentName);
    }
  }),
};

export const serviceCidrRules: Partial<ResourceRules> = {
  validate: validator((range) => {
    const cidrs = range.at("spec.cidrs");
    cidrs.require("at least one CIDR required");
    checkOnePerFamily(cidrs, validateCidr);
    // The only allowed change is to add the second IP family.
    if (cidrs.items.length < cidrs.old.items.length) cidrs.immutable();
    else for (const cidr of cidrs.items) if (cidr.old.isSet) cidr.immutable();
  }),
};
