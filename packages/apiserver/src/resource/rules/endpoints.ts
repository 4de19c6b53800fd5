import { validateDns1123Label, validateDns1123Subdomain, validateQualifiedName } from "@meridian/kube";
import type { ResourceRules } from "../definition.ts";
import { familyOf, validateCanonicalIp, validateEndpointIp } from "./addresses.ts";
import { checkUnique, protocols, validateIp } from "./checks.ts";
import { defaulter, each } from "./defaults.ts";
import { type Field, validator } from "./field.ts";
import { checkNamedPorts } from "./service.ts";

export const endpointsRules: Partial<ResourceRules> = {
  defaults: defaulter({ subsets: each({ ports: each({ protocol: "TCP" }) }) }),
  validate: validator((endpoints) => {
    const validateAddress = addressRule(endpoints);
    for (const subset of endpoints.at("subsets").items) {
      const addresses = [...subset.at("addresses").items, ...subset.at("notReadyAddresses").items];
      if (addresses.length === 0) subset.required("must specify `addresses` or `notReadyAddresses`");
      for (const address of addresses) {
        address.at("ip").matches(validateAddress);
        checkHost(address);
      }
      checkNamedPorts(subset.at("ports").items);
    }
  }),
};

export const endpointSliceRules: Partial<ResourceRules> = {
  defaults: defaulter({ ports: each({ name: "", protocol: "TCP" }) }),
  validate: validator((slice) => {
    const type = slice.at("addressType");
    type.require()?.oneOf(["FQDN", "IPv4", "IPv6"]);
    type.immutable();

    const ports = slice.at("ports").items;
    checkUnique(ports.map((port) => port.at("name")));
    for (const port of ports) {
      port.at("name").ifPresent?.matches(validateDns1123Label);
      port.at("protocol").oneOf(protocols);
      port.at("appProtocol").ifPresent?.matches(validateQualifiedName);
    }

    const validateAddress = addressRule(slice);
    slice.at("endpoints").atMostItems(1_000);
    for (const endpoint of slice.at("endpoints").items) {
      const addresses = endpoint.at("addresses");
      addresses.require("must contain at least 1 address");
      addresses.atMostItems(100);
      if (type.text === "FQDN") for (const name of addresses.items) name.matches(validateDomainName);
      else if (type.text === "IPv4" || type.text === "IPv6") checkIps(addresses, type.text, validateAddress);
      checkHost(endpoint);
    }
  }),
};

/** Unlike kube-apiserver, this server usually listens on a loopback address, so its own endpoints may have one. */
function addressRule(object: Field): (text: string) => string[] {
  const isOwn =
    object.at("metadata.name").text === "kubernetes" && object.at("metadata.namespace").text === "default";
  return isOwn ? validateIp : validateEndpointIp;
}

function checkIps(addresses: Field, family: string, rule: (text: string) => string[]): void {
  for (const address of addresses.items) {
    const validateSyntax = family === "IPv6" ? validateCanonicalIp : validateIp;
    const isIp = validateSyntax(address.text).length === 0;
    if (isIp && familyOf(address.text) !== family)
      addresses.invalid(`must be an ${family} address`, address.text);
    address.matches(isIp ? rule : validateSyntax);
  }
}

function checkHost(endpoint: Field): void {
  endpoint.at("hostname").ifPresent?.matches(validateDns1123Label);
  if (endpoint.at("nodeName").isSet) endpoint.at("nodeName").matches(validateDns1123Subdomain);
}

function validateDomainName(text: string): string[] {
  const name = text.replace(/\.$/, "");
  if (!name.includes(".")) return ["must have two or more labels, such as 'example.com'"];
  return validateDns1123Subdomain(name);
}
