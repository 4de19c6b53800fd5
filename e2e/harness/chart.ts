import { fileURLToPath } from "node:url";
import { installed, output } from "../../test/support/command.ts";

export const chartFolder: string = fileURLToPath(new URL("../../../deploy/chart", import.meta.url));

/** Why the chart cannot be rendered here; `undefined` if it can. */
export async function helmAbsence(): Promise<string | undefined> {
  return (await installed("helm")) ? undefined : "needs helm";
}

/** The manifests of a release `meridian` in the namespace `k8gb`. */
export function renderChart(values: object | string = {}, args: readonly string[] = []): Promise<string> {
  return output("helm", ["template", "meridian", chartFolder, "--namespace=k8gb", "--values=-", ...args], {
    stdin: typeof values === "string" ? values : JSON.stringify(values),
  });
}
