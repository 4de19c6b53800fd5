import { ipFromText, sharesPrefix, unmapIpv4 } from "@meridian/runtime/internal";
import { ControllerError } from "../../controller-error.ts";

type Environment = Readonly<Record<string, string | undefined>>;

/** The server to connect to. `address` is set if the host is an IP address. */
interface Target {
  readonly host: string;
  readonly port: string;
  readonly address: Uint8Array | undefined;
}

/**
 * The proxy URL for a server, by the rules of Go's `http.ProxyFromEnvironment`, which kubectl uses: `HTTPS_PROXY`, or
 * `HTTP_PROXY` for an `http:` server, unless `NO_PROXY` matches. A lower-case variable applies if the upper-case one is
 * unset or empty. `localhost` and loopback addresses are never proxied. The result may contain a password.
 *
 * `NO_PROXY` lists CIDR ranges and, with an optional port, IP addresses, `example.org` (with its subdomains), and
 * `.example.org` or `*.example.org` (subdomains only). `*` matches everything.
 *
 * @throws ControllerError `InvalidKubeconfig` if the applicable variable is not a URL. The message omits the value.
 */
export function environmentProxy(environment: Environment, origin: string): string | undefined {
  const read = (name: string): string => environment[name] || environment[name.toLowerCase()] || "";
  const url = new URL(origin);
  const [variable, defaultPort] = url.protocol === "https:" ? ["HTTPS_PROXY", "443"] : ["HTTP_PROXY", "80"];
  const proxy = read(variable).trim();
  const host = url.hostname.replace(/^\[|\]$/g, "");
  const target = { host, port: url.port || defaultPort, address: parseAddress(host) };
  const exceptions = ["127.0.0.0/8", "::1", ...read("NO_PROXY").toLowerCase().split(",")];
  if (proxy === "" || host === "localhost" || exceptions.some((entry) => matches(entry.trim(), target)))
    return undefined;
  const proxyUrl = proxy.includes("://") ? proxy : `http://${proxy}`;
  if (isProxyUrl(proxyUrl)) return proxyUrl;
  throw new ControllerError(
    "InvalidKubeconfig",
    `${variable} is not a proxy URL like http://user:password@proxy:3128; percent-encode special characters in the password`,
  );
}

/** Checked in advance, because the error of `new URL` would contain the password. */
function isProxyUrl(text: string): boolean {
  try {
    const { username, password, hostname } = new URL(text);
    decodeURIComponent(`${username}:${password}`);
    return hostname !== "";
  } catch {
    return false;
  }
}

function matches(entry: string, { host, port, address }: Target): boolean {
  if (entry === "*") return true;
  const [, network, prefixBits] = /^(.+)\/(\d{1,3})$/.exec(entry) ?? [];
  if (network !== undefined) return isInRange(address, network, Number(prefixBits));
  const [, name = entry, onlyPort] = /^\[(.*)\]:(\d*)$/.exec(entry) ?? /^([^:]*):(\d*)$/.exec(entry) ?? [];
  if (name === "" || (onlyPort && onlyPort !== port)) return false;
  if (address !== undefined) return isInRange(address, name);
  const domain = toAscii(name.replace(/^\*\./, "."));
  return domain.startsWith(".") ? host.endsWith(domain) : host === domain || host.endsWith(`.${domain}`);
}

/** Punycode, which `URL` also applies to the server's host. */
function toAscii(name: string): string {
  const url = `http://${name}`;
  return /\P{ASCII}/u.test(name) && URL.canParse(url) ? new URL(url).hostname : name;
}

/** Without `prefixBits`, compares the whole address. */
function isInRange(address: Uint8Array | undefined, network: string, prefixBits?: number): boolean {
  const base = parseAddress(network);
  if (address === undefined || base?.length !== address.length) return false;
  const hostBits = prefixBits === undefined ? 0 : (network.includes(":") ? 128 : 32) - prefixBits;
  return hostBits >= 0 && sharesPrefix(address, base, Math.max(0, 8 * base.length - hostBits));
}

/** An IPv4-mapped IPv6 address counts as its IPv4 address. */
function parseAddress(text: string): Uint8Array | undefined {
  const bytes = ipFromText(text);
  return bytes && unmapIpv4(bytes);
}
