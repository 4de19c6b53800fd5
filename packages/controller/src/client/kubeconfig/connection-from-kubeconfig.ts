import type { LocalSystem, Runtime } from "@meridian/runtime";
import { ControllerError } from "../../controller-error.ts";
import type { Impersonation, KubeClientOptions } from "../client-options.ts";
import { fixedCredential, type CredentialSource } from "../credential.ts";
import { KubeClient } from "../kube-client.ts";
import { TlsFiles, type TlsSettings, type TlsSource } from "../tls-source.ts";
import { TokenFile } from "../token-file.ts";
import { environmentProxy } from "./environment-proxy.ts";
import { execCredentialsOf } from "./exec-plugin-entry.ts";
import { invalidKubeconfig } from "./invalid-kubeconfig.ts";
import { parseKubeconfig, type Kubeconfig } from "./kubeconfig.ts";
import type { KubeconfigEntry } from "./kubeconfig-entry.ts";
import { oidcCredentialsOf } from "./oidc-credentials.ts";

/** Options for creating a client from a kubeconfig. */
export interface KubeconfigOptions extends Pick<
  KubeClientOptions,
  "userAgent" | "deadlineMs" | "rateLimit" | "onWarning" | "onResponse"
> {
  /** Default: the file's `current-context`. */
  readonly context?: string | undefined;
  /** Needed only to read referenced files, run exec plugins and read the proxy environment variables. */
  readonly system?: LocalSystem;
}

/** Creates a client for a kubeconfig context. @throws ControllerError as `connectionFromKubeconfig` does */
export function clientFromKubeconfig(
  runtime: Pick<Runtime, "clock" | "network">,
  kubeconfig: Kubeconfig | string,
  options: KubeconfigOptions = {},
): KubeClient {
  return new KubeClient(runtime, connectionFromKubeconfig(runtime, kubeconfig, options));
}

/**
 * Returns the client options for a kubeconfig context. Paths are relative to the kubeconfig file. Inline data takes
 * precedence over files, and a token file over an inline token. Files are read and plugins are run when the first
 * request needs them.
 *
 * - Token and TLS files are reloaded every minute and when the server or the TLS handshake rejects them. Empty,
 *   changing or mismatched files are ignored and the last good content stays in use. Open watches keep their existing
 *   connection.
 * - An exec plugin (`client.authentication.k8s.io/v1` or `v1beta1`) runs again at 90% of the credential's lifetime and
 *   after a 401, never concurrently and at most once per second. A credential without an expiry is used until it is
 *   rejected. If a child of the plugin keeps its output open, the client waits at most 500 ms for it.
 * - Refreshed OIDC tokens are written back to the kubeconfig under its lock file, so that no refresh token is used
 *   twice.
 *
 * @throws ControllerError `InvalidKubeconfig`, or `UnsupportedCredential` for an auth provider other than `oidc` and
 * for a plugin that needs a terminal when there is none
 */
export function connectionFromKubeconfig(
  runtime: Pick<Runtime, "clock" | "network">,
  kubeconfig: Kubeconfig | string,
  options: KubeconfigOptions = {},
): KubeClientOptions {
  const config = typeof kubeconfig === "string" ? parseKubeconfig(kubeconfig) : kubeconfig;
  const context = contextOf(config, options.context);
  const cluster = named(config.clusters, "clusters", context.text("cluster") ?? "");
  const userName = context.text("user");
  const user = userName === undefined ? undefined : named(config.users, "users", userName);

  const tls = tlsOf(runtime, { cluster, user, system: options.system });
  const origin = originOf(cluster, tls !== undefined);
  const proxyUrl = proxyOf(cluster, { origin, system: options.system });
  const credentials = user === undefined ? {} : credentialsOf(runtime, { user, cluster, options });
  const impersonate = user === undefined ? undefined : impersonationOf(user);

  return {
    origin,
    namespace: context.text("namespace") ?? "default",
    ...(tls === undefined ? {} : { tls }),
    ...credentials,
    ...(proxyUrl === undefined ? {} : { proxyUrl }),
    ...(impersonate === undefined ? {} : { impersonate }),
    ...clientSettings(options),
  };
}

function contextOf(config: Kubeconfig, wanted: string | undefined): KubeconfigEntry {
  const name = wanted ?? config.currentContext;
  if (name !== undefined && name !== "") return named(config.contexts, "contexts", name);
  throw invalidKubeconfig("current-context is not set; set it or specify a context");
}

function named(entries: ReadonlyMap<string, KubeconfigEntry>, list: string, name: string): KubeconfigEntry {
  const entry = entries.get(name);
  if (entry !== undefined) return entry;
  const known = [...entries.keys()].join(", ");
  throw invalidKubeconfig(
    `${JSON.stringify(name)} not found in ${list}; available: ${known === "" ? "none" : known}`,
  );
}

/** As in client-go, a server without a scheme uses HTTPS if any TLS setting is present. */
function originOf(cluster: KubeconfigEntry, hasTls: boolean): string {
  const server = cluster.text("server");
  if (server === undefined) throw cluster.invalid("server is required");
  const origin = server.includes("://") ? server : `${hasTls ? "https" : "http"}://${server}`;
  // Credentials in the URL would not be sent, but would leak into error messages.
  if (server.includes("@"))
    throw cluster.invalid("server must not contain a username or password; set them in the user entry");
  if (!URL.canParse(origin) || !/^https?:\/\//.test(origin)) {
    throw cluster.invalid(
      `${JSON.stringify(server)} is not a valid server address; expected a URL like https://host:6443`,
    );
  }
  return origin;
}

function proxyOf(
  cluster: KubeconfigEntry,
  from: { readonly origin: string; readonly system: LocalSystem | undefined },
): string | undefined {
  const own = cluster.text("proxy-url");
  if (own === undefined) {
    return from.system === undefined ? undefined : environmentProxy(from.system.environment, from.origin);
  }
  if (!URL.canParse(own) || !/^(https?|socks5h?):\/\//.test(own)) {
    throw cluster.invalid("proxy-url must be a URL like http://host:3128 or socks5://host:1080");
  }
  return own;
}

const pemFields = [
  ["cluster", "caPem", "certificate-authority"],
  ["user", "certificatePem", "client-certificate"],
  ["user", "privateKeyPem", "client-key"],
] as const;

function tlsOf(
  runtime: Pick<Runtime, "clock">,
  from: {
    readonly cluster: KubeconfigEntry;
    readonly user: KubeconfigEntry | undefined;
    readonly system: LocalSystem | undefined;
  },
): TlsSettings | TlsSource | undefined {
  const texts: Partial<Record<(typeof pemFields)[number][1], string>> = {};
  const files: typeof texts = {};
  for (const [part, setting, field] of pemFields) {
    const entry = from[part];
    const inline = entry?.decoded(`${field}-data`);
    const file = entry?.file(field);
    if (inline !== undefined) texts[setting] = inline;
    else if (file !== undefined) files[setting] = file;
  }
  const found = { ...texts, ...files };
  if (found.certificatePem === undefined) {
    // client-go ignores a key without a certificate.
    delete texts.privateKeyPem;
    delete files.privateKeyPem;
  } else if (found.privateKeyPem === undefined) {
    throw from.user?.invalid("a client certificate requires client-key or client-key-data");
  }
  const serverName = from.cluster.text("tls-server-name");
  const settings: TlsSettings = {
    ...texts,
    ...(serverName === undefined ? {} : { serverName }),
    ...(from.cluster.flag("insecure-skip-tls-verify") ? { insecureSkipVerify: true } : {}),
  };
  const [file] = Object.values(files);
  if (file !== undefined) {
    return new TlsFiles(runtime.clock, systemFor(from.system, `the file ${file}`), { settings, files });
  }
  return Object.keys(settings).length === 0 ? undefined : settings;
}

/**
 * Selects the user's credentials as client-go does. A token or a password takes precedence over an exec plugin and an
 * auth provider; a client certificate takes precedence over an exec plugin.
 */
function credentialsOf(
  runtime: Pick<Runtime, "clock" | "network">,
  from: {
    readonly user: KubeconfigEntry;
    readonly cluster: KubeconfigEntry;
    readonly options: KubeconfigOptions;
  },
): Pick<KubeClientOptions, "token" | "credentials"> {
  const { user, cluster } = from;
  const { system } = from.options;
  const tokenFile = user.file("tokenFile");
  const token = user.text("token");
  const userName = user.text("username");
  if ((tokenFile ?? token) !== undefined && userName !== undefined)
    throw user.invalid("both a token and a username are set; remove one");
  if (user.has("exec") && user.has("auth-provider"))
    throw user.invalid("both exec and auth-provider are set; remove one");

  if (tokenFile !== undefined) {
    const file = new TokenFile(runtime.clock, systemFor(system, `the file ${tokenFile}`), tokenFile);
    return { credentials: token === undefined ? file : withFallbackToken(file, token) };
  }
  if (token !== undefined) return { token };
  if (userName !== undefined) {
    const pair = Buffer.from(`${userName}:${user.text("password") ?? ""}`).toString("base64");
    return { credentials: fixedCredential({ authorization: `Basic ${pair}` }) };
  }
  const exec = user.entry("exec");
  if (exec !== undefined) {
    if (user.has("client-certificate") || user.has("client-certificate-data")) return {};
    const machine = systemFor(system, "an exec plugin");
    return { credentials: execCredentialsOf(runtime, machine, { exec, cluster }) };
  }
  const provider = user.entry("auth-provider");
  if (provider === undefined) return {};
  const name = provider.text("name") ?? "";
  if (name === "oidc") {
    const machine = systemFor(system, "the oidc auth provider");
    return { credentials: oidcCredentialsOf(runtime, machine, { user, provider }) };
  }
  throw new ControllerError(
    "UnsupportedCredential",
    `${user.place.label} in the kubeconfig uses the unsupported auth provider ${JSON.stringify(name)}; use an exec plugin instead`,
  );
}

/** Uses the inline token while the token file is unreadable. */
function withFallbackToken(file: TokenFile, token: string): CredentialSource {
  return {
    current: () => file.current().catch(() => ({ authorization: `Bearer ${token}` })),
    renew: (refused) => file.renew(refused),
  };
}

function impersonationOf(user: KubeconfigEntry): Impersonation | undefined {
  const name = user.text("as");
  const uid = user.text("as-uid");
  const groups = user.texts("as-groups");
  const extra = user.entry("as-user-extra");
  if (name === undefined) {
    if (uid === undefined && groups.length === 0 && extra === undefined) return undefined;
    throw user.invalid('as-uid, as-groups and as-user-extra require the "as" field');
  }
  return {
    user: name,
    ...(uid === undefined ? {} : { uid }),
    groups,
    ...(extra === undefined
      ? {}
      : { extra: Object.fromEntries(extra.fields().map((field) => [field, extra.texts(field)])) }),
  };
}

function systemFor(system: LocalSystem | undefined, what: string): LocalSystem {
  if (system !== undefined) return system;
  throw invalidKubeconfig(`${what} requires the "system" option, for example nodeLocalSystem()`);
}

/** The options that do not depend on where the connection settings come from. */
export function clientSettings(options: KubeconfigOptions): Partial<KubeClientOptions> {
  const { userAgent, deadlineMs, rateLimit, onWarning, onResponse } = options;
  const settings = Object.entries({ userAgent, deadlineMs, rateLimit, onWarning, onResponse });
  return Object.fromEntries(settings.filter(([, value]) => value !== undefined));
}
