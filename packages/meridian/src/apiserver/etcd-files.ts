import { createPrivateKey, X509Certificate } from "node:crypto";
import type { EtcdStorageOptions } from "@meridian/apiserver";
import { readTextIfPresent } from "../data-folder/private-file.ts";
import { MeridianError } from "../meridian-error.ts";
import type { EtcdFlags } from "./etcd-options.ts";

/** Reads and checks the TLS files that the flags name. @throws MeridianError `BadFile` */
export async function readEtcdFiles(flags: EtcdFlags): Promise<EtcdStorageOptions> {
  const { caFile, certFile, keyFile, ...options } = flags;
  const ca = await readPem("--etcd-cafile", caFile, certificateForm);
  const certificate = await readPem("--etcd-certfile", certFile, certificateForm);
  const key = await readPem("--etcd-keyfile", keyFile, {
    name: "unencrypted PEM private key",
    parse: createPrivateKey,
  });
  if (key !== undefined && certificate?.parsed.checkPrivateKey(key.parsed) === false) {
    throw new MeridianError(
      "BadFile",
      `--etcd-keyfile ${keyFile} is not the key of --etcd-certfile ${certFile}; specify a matching pair`,
    );
  }
  return { ...options, tls: { caPem: ca?.pem, certificatePem: certificate?.pem, privateKeyPem: key?.pem } };
}

const certificateForm = { name: "PEM certificate", parse: (pem: string) => new X509Certificate(pem) };

async function readPem<T>(
  option: string,
  path: string | undefined,
  form: { readonly name: string; readonly parse: (pem: string) => T },
): Promise<{ readonly pem: string; readonly parsed: T } | undefined> {
  if (path === undefined) return undefined;
  const pem = await readTextIfPresent(path);
  if (pem === undefined) throw new MeridianError("BadFile", `${path}: no such file; check ${option}`);
  try {
    return { pem, parsed: form.parse(pem) };
  } catch {
    throw new MeridianError("BadFile", `${path} contains no ${form.name}; check ${option}`);
  }
}
