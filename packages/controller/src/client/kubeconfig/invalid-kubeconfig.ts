import { ControllerError } from "../../controller-error.ts";

export function invalidKubeconfig(
  what: string,
  from: { readonly path?: string; readonly cause?: unknown } = {},
): ControllerError {
  const file = from.path === undefined ? "" : ` ${from.path}`;
  return new ControllerError(
    "InvalidKubeconfig",
    `cannot use the kubeconfig${file}: ${what}`,
    from.cause === undefined ? {} : { cause: from.cause },
  );
}
