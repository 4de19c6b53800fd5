import { lastText, type Invocation } from "../cli/command.ts";
import { asksForJson } from "../cli/output-option.ts";
import type { Terminal } from "../cli/terminal.ts";
import { MeridianError } from "../meridian-error.ts";

/**
 * Replaces `--fleet` or `MERIDIAN_FLEET` with the options that it stands for, and names the fleet in the output. Options that
 * select clusters override the variable.
 *
 * @throws MeridianError `Usage`, `BadFile`
 */
export async function selectFleet(invocation: Invocation, terminal: Terminal): Promise<Invocation> {
  const option = lastText(invocation, "fleet");
  const other = ["context", "kubeconfig", "data"].find((name) => invocation.text.has(name));
  if (option !== undefined && other !== undefined)
    throw new MeridianError("Usage", `--fleet and --${other} both select clusters; use only one of them`);
  const name =
    option ?? (other === undefined ? terminal.environment["MERIDIAN_FLEET"]?.trim() || undefined : undefined);
  if (name === undefined) return invocation;

  const { fleetsFile, readFleets, savedFleet } = await import("./saved-fleets.ts");
  const fleets = await readFleets(fleetsFile(terminal.environment));
  const { contexts, kubeconfig, namespace } = savedFleet(
    fleets,
    name,
    option === undefined ? "MERIDIAN_FLEET" : "--fleet",
  );
  const line = `Fleet ${name}: ${contexts.join(", ")}`;
  if (asksForJson(invocation)) terminal.printError(line);
  else terminal.print(line);
  const text = new Map(invocation.text).set("fleet", [name]).set("context", contexts);
  if (kubeconfig !== undefined) text.set("kubeconfig", [kubeconfig]);
  return { ...invocation, text, ...(namespace !== undefined && { operatorNamespace: namespace }) };
}
