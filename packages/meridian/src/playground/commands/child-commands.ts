import { asMeridianError } from "../../cli/as-meridian-error.ts";
import type { Command } from "../../cli/command.ts";
import { runChild } from "../child-process.ts";
import type { ChildRole } from "../child-protocol.ts";
import type { LinkFilter } from "../cluster/link-filter.ts";

const child = { details: [], options: [], internal: true, run: (): Promise<number> => runChild(startRole) };

export const clusterCommand: Command = {
  ...child,
  words: ["cluster"],
  positionals: ["NAME"],
  summary: "Run one playground cluster (internal)",
};

/** The child process of `meridian up` that serves the parent zone. */
export const parentCommand: Command = {
  ...child,
  words: ["parent"],
  positionals: [],
  summary: "Run the playground's parent DNS server (internal)",
};

async function startRole(role: ChildRole, links: LinkFilter): Promise<AsyncDisposable> {
  try {
    if (role.kind === "parent")
      return await (await import("../cluster/start-parent-process.ts")).startParentProcess(role);
    return await (await import("../cluster/start-cluster-process.ts")).startClusterProcess(role, links);
  } catch (error) {
    throw asMeridianError(error);
  }
}
