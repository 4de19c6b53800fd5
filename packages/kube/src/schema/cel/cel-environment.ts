import { Environment } from "@marcbachmann/cel-js";
import { addressLibrary } from "./libraries/addresses.ts";
import { authorizerLibrary } from "./libraries/authorizer.ts";
import { formatLibrary } from "./libraries/formats.ts";
import { listLibrary } from "./libraries/lists.ts";
import { quantityLibrary } from "./libraries/quantities.ts";
import { semverLibrary } from "./libraries/semver.ts";
import { standardLibrary } from "./libraries/standard.ts";
import { stringLibrary } from "./libraries/strings.ts";
import { timeZoneLibrary } from "./libraries/time-zones.ts";
import { urlLibrary } from "./libraries/urls.ts";
import { registerMacros } from "./macros.ts";

/** Rewriting makes an expression deeper and larger, so these exceed kube-apiserver's limits. */
const limits = { maxDepth: 750, maxAstNodes: 200_000, maxListElements: 100_000, maxMapEntries: 100_000 };

let base: Environment | undefined;

/** Returns a new environment with the functions of kube-apiserver's base environment, and no variables. */
export function celEnvironment(): Environment {
  base ??= baseEnvironment();
  return base.clone();
}

function baseEnvironment(): Environment {
  const env = new Environment({ enableOptionalTypes: true, homogeneousAggregateLiterals: false, limits });
  registerMacros(env);
  for (const { types = {}, functions } of [
    standardLibrary,
    stringLibrary,
    listLibrary,
    timeZoneLibrary,
    urlLibrary,
    addressLibrary,
    quantityLibrary,
    semverLibrary,
    formatLibrary,
    authorizerLibrary,
  ]) {
    for (const [name, ctor] of Object.entries(types)) env.registerType(name, { ctor, fields: {} });
    for (const [signature, handler] of Object.entries(functions)) {
      env.registerFunction(signature, handler as (...args: unknown[]) => unknown, { async: false });
    }
  }
  return env;
}
