import { mkdir, stat } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { systemCodeOf } from "@meridian/runtime";

/**
 * Creates a folder and its missing parents with mode 0700. It avoids Node's recursive `mkdir`, which loops forever if
 * the file system returns ENOENT for the last component, as /proc does.
 *
 * @throws the system error of the first folder that cannot be created
 */
export async function makePrivateFolder(path: string): Promise<void> {
  const missing: string[] = [];
  for (let at = resolve(path); !(await isFolder(at)) && dirname(at) !== at; at = dirname(at))
    missing.push(at);
  for (const folder of missing.toReversed()) {
    try {
      await mkdir(folder, { mode: 0o700 });
    } catch (error) {
      if (!(await isFolder(folder))) throw error; // another process may have created it
    }
  }
}

async function isFolder(path: string): Promise<boolean> {
  try {
    return (await stat(path)).isDirectory();
  } catch (error) {
    if (systemCodeOf(error) === "ENOENT") return false;
    throw error;
  }
}
