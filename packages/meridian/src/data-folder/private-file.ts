import { open, rename } from "node:fs/promises";
import { dirname } from "node:path";
import { decodeText, systemCodeOf } from "@meridian/runtime";
import { readCredentialFile } from "@meridian/runtime/node";
import { MeridianError } from "../meridian-error.ts";

/** The error codes of a missing file. Files in `/proc` give ESRCH if the process is gone. */
const absent: readonly string[] = ["ENOENT", "ENOTDIR", "ESRCH"];

/** Reads a text file. Returns `undefined` if it does not exist. @throws MeridianError `BadFile` */
export async function readTextIfPresent(path: string): Promise<string | undefined> {
  try {
    return decodeText(await readCredentialFile(path), { lossy: true });
  } catch (error) {
    const code = systemCodeOf(error);
    if (absent.includes(code)) return undefined;
    throw new MeridianError(
      "BadFile",
      `cannot read ${path} (${code}); make it a readable file, or remove it`,
      { cause: error },
    );
  }
}

/**
 * Atomically and durably replaces a file, with mode 0600.
 *
 * @throws MeridianError `FolderUnusable`
 */
export async function replacePrivateFile(path: string, text: string | Uint8Array): Promise<void> {
  try {
    await replace(path, text);
  } catch (error) {
    const remedy = systemCodeOf(error) === "ENOSPC" ? "free up disk space" : "make its folder writable";
    throw new MeridianError(
      "FolderUnusable",
      `cannot write ${path} (${systemCodeOf(error)}); ${remedy}, or use another folder with --data`,
      { cause: error },
    );
  }
}

async function replace(path: string, text: string | Uint8Array): Promise<void> {
  const draft = `${path}.${process.pid}.draft`;
  const file = await open(draft, "w", 0o600);
  try {
    await file.writeFile(text);
    await file.sync();
  } finally {
    await file.close();
  }
  await rename(draft, path);
  const folder = await open(dirname(path), "r");
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}
