/** Defaults and validation that admission webhooks and CRD conversion webhooks share. */
import { validateDns1035Label, validateDns1123Subdomain } from "@meridian/kube";
import { checkPort } from "./checks.ts";
import { type FieldDefault, ifSet } from "./defaults.ts";
import type { Field } from "./field.ts";

export const clientConfigDefaults: FieldDefault = ifSet({ service: ifSet({ port: 443 }) });

/** The versions of AdmissionReview and ConversionReview that the server can send. */
export const reviewVersions: readonly string[] = ["v1", "v1beta1"];

export function checkReviewVersions(versions: Field): void {
  const supported = reviewVersions.join(", ");
  if (!versions.require(`must specify one of ${supported}`)) return;
  const texts = versions.items.map(({ text }) => text);
  for (const [index, version] of versions.items.entries()) {
    if (texts.indexOf(version.text) < index) version.invalid("duplicate version");
    else version.matches(validateDns1035Label);
  }
  if (!texts.some((text) => reviewVersions.includes(text)))
    versions.invalid(`must include at least one of ${supported}`);
}

export function checkClientConfig(config: Field): void {
  const [url, service] = [config.at("url"), config.at("service")];
  if (url.isSet === service.isSet) config.required("needs either a url or a service");
  else if (url.isSet) checkUrl(url);
  else checkService(service);
}

function checkUrl(field: Field): void {
  if (!URL.canParse(field.text)) return field.invalid("must be a URL such as https://example.com/path");
  const { hash, password, protocol, search, username } = new URL(field.text);
  if (protocol !== "https:") field.invalid("must use https", protocol.slice(0, -1));
  if (username !== "" || password !== "") field.invalid("must not have a user name or password", username);
  if (hash !== "") field.invalid("must not have a fragment", hash.slice(1));
  if (search !== "") field.invalid("must not have a query", search.slice(1));
}

function checkService(service: Field): void {
  service.at("name").require();
  service.at("namespace").require();
  checkPort(service.at("port"));
  const path = service.at("path");
  if (path.text === "" || path.text === "/") return;
  if (!path.text.startsWith("/")) path.invalid("must start with a '/'");
  for (const [index, segment] of path.text
    .replace(/^\/|\/$/g, "")
    .split("/")
    .entries()) {
    if (segment === "") path.invalid(`segment[${index}] may not be empty`);
    else
      for (const problem of validateDns1123Subdomain(segment)) path.invalid(`segment[${index}]: ${problem}`);
  }
}
