import { join } from "node:path";
import type { Runtime } from "@meridian/runtime";
import { MeridianError } from "../meridian-error.ts";
import { type Identity, isUsable } from "./identity.ts";
import { kubeconfigText } from "./kubeconfig.ts";
import { makePrivateFolder } from "./make-folder.ts";
import { readTextIfPresent, replacePrivateFile } from "./private-file.ts";

export interface ClusterIdentity {
  readonly token: string;
  readonly server: Identity;
  readonly caPem: string;
  /** The fleet's TSIG key in key file format. Absent for a standalone API server. */
  readonly peerKey?: string | undefined;
}

export interface PreparedFolder extends ClusterIdentity {
  readonly kubeconfigPath: string;
}

export interface ClusterFolderOptions {
  readonly name: string;
  readonly address: string;
  /** Other IP addresses that the certificate must be valid for. */
  readonly otherAddresses?: readonly string[];
  /** `https://address:port` for the kubeconfig. */
  readonly server: string;
  readonly authority: Identity;
  /** A token to use instead of the folder's token file. */
  readonly token?: string | undefined;
  /** The fleet's TSIG key in key file format. */
  readonly peerKey?: string | undefined;
}

/** The file with the fleet's TSIG key, in the data folder and in each cluster's folder. */
export const peerKeyFileName = "peers.key";

const tokenBytes = 32;

/** Loads the data folder's CA, or creates one if it is missing, invalid or about to expire. */
export async function prepareAuthority(runtime: Runtime, folder: string): Promise<Identity> {
  const paths = identityPaths(folder, "ca");
  const stored = await readIdentity(paths);
  if (stored !== undefined && isUsable(runtime, stored, { authority: stored })) return stored;
  if ((await readTextIfPresent(paths.certificate)) !== undefined) {
    runtime.log.warn("replacing the CA; clients need the new kubeconfig", {
      problem: `${paths.certificate} is invalid or about to expire, or ${paths.privateKey} is not its key`,
    });
  }
  const { createCertificateAuthority } = await loadIssuer();
  const created = await createCertificateAuthority(runtime);
  await writeIdentity(paths, created);
  return created;
}

/** Creates or updates a cluster's folder. Keeps the token and a usable certificate, and rewrites the kubeconfig. */
export async function prepareClusterFolder(
  runtime: Runtime,
  folder: string,
  wanted: ClusterFolderOptions,
): Promise<PreparedFolder> {
  await makePrivateFolder(folder);
  const token = wanted.token ?? (await prepareToken(runtime, join(folder, "token")));
  const server = await prepareServerIdentity(runtime, folder, wanted);
  await replacePrivateFile(join(folder, "ca.crt"), wanted.authority.certificatePem);

  const { peerKey } = wanted;
  if (peerKey !== undefined) await replacePrivateFile(join(folder, peerKeyFileName), peerKey);

  const kubeconfigPath = join(folder, "kubeconfig");
  const caPem = wanted.authority.certificatePem;
  await replacePrivateFile(
    kubeconfigPath,
    kubeconfigText({ cluster: wanted.name, server: wanted.server, caPem, token }),
  );
  return { token, server, caPem, peerKey, kubeconfigPath };
}

/** Reads what `prepareClusterFolder` wrote. @throws MeridianError `BadFile` */
export async function readClusterIdentity(folder: string): Promise<ClusterIdentity> {
  const server = await readIdentity(identityPaths(folder, "tls"));
  const token = await readTextIfPresent(join(folder, "token"));
  const caPem = await readTextIfPresent(join(folder, "ca.crt"));
  if (server === undefined || token === undefined || caPem === undefined) {
    throw new MeridianError(
      "BadFile",
      `${folder} is missing tls.crt, tls.key, token or ca.crt; restart the playground with "npx --no-install meridian up"`,
    );
  }
  const peerKey = await readTextIfPresent(join(folder, peerKeyFileName));
  return { server, token: token.trim(), caPem, peerKey };
}

/** The syntax of a bearer token (RFC 6750 §2.1). */
const tokenPattern = /^[A-Za-z0-9._~+/-]+=*$/;

/** Reads the token file, or generates it if it is missing or empty. @throws MeridianError `BadFile` */
async function prepareToken(runtime: Runtime, path: string): Promise<string> {
  const stored = (await readTextIfPresent(path))?.trim();
  if (stored !== undefined && stored !== "") {
    if (tokenPattern.test(stored)) return stored;
    throw new MeridianError(
      "BadFile",
      `${path} does not contain a valid bearer token; restore the file, or remove it to generate a new token`,
    );
  }
  const created = Buffer.from(runtime.random.bytes(tokenBytes)).toString("base64url");
  await replacePrivateFile(path, `${created}\n`);
  return created;
}

async function prepareServerIdentity(
  runtime: Runtime,
  folder: string,
  { address, authority, name, otherAddresses = [] }: ClusterFolderOptions,
): Promise<Identity> {
  const addresses = [...new Set([address, ...otherAddresses])];
  const paths = identityPaths(folder, "tls");
  const stored = await readIdentity(paths);
  if (
    stored !== undefined &&
    addresses.every((each) => isUsable(runtime, stored, { authority, address: each }))
  )
    return stored;
  const { createServerIdentity } = await loadIssuer();
  const created = await createServerIdentity(runtime, authority, { commonName: name, addresses });
  await writeIdentity(paths, created);
  return created;
}

interface IdentityPaths {
  readonly certificate: string;
  readonly privateKey: string;
}

function identityPaths(folder: string, name: string): IdentityPaths {
  return { certificate: join(folder, `${name}.crt`), privateKey: join(folder, `${name}.key`) };
}

async function readIdentity(paths: IdentityPaths): Promise<Identity | undefined> {
  const certificatePem = await readTextIfPresent(paths.certificate);
  const privateKeyPem = await readTextIfPresent(paths.privateKey);
  return certificatePem === undefined || privateKeyPem === undefined
    ? undefined
    : { certificatePem, privateKeyPem };
}

async function writeIdentity(paths: IdentityPaths, identity: Identity): Promise<void> {
  await replacePrivateFile(paths.privateKey, identity.privateKeyPem);
  await replacePrivateFile(paths.certificate, identity.certificatePem);
}

/** The X.509 library takes a fifth of the start time, and only a first start or a renewal needs it. */
function loadIssuer(): Promise<typeof import("./certificate-authority.ts")> {
  return import("./certificate-authority.ts");
}
