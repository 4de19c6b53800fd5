import {
  goQuote,
  validateConfigMapKey,
  validateDns1123Label,
  validateDns1123Subdomain,
} from "@meridian/kube";
import { checkPort, checkPortOrName, checkUnique, protocols, validatePortName } from "../checks.ts";
import type { Field } from "../field.ts";
import { checkDownwardApi } from "./downward-api.ts";
import { checkResources } from "./pod-resources.ts";
import { checkContainerSecurity } from "./security-context.ts";
import { checkNonNegative, checkRelativePath, chosenMember, requireOneOf } from "./workload-checks.ts";

const probes = ["livenessProbe", "readinessProbe", "startupProbe"];

/** Checks the regular, init and ephemeral containers of a Pod spec. */
export function checkContainers(spec: Field, volumeNames: ReadonlySet<string>): void {
  spec.at("containers").require();
  const regular = spec.at("containers").items;
  const init = spec.at("initContainers").items;
  const ephemeral = spec.at("ephemeralContainers").items;
  const all = [...regular, ...init, ...ephemeral];

  checkUnique(all.map((container) => container.at("name")));
  for (const container of all) {
    checkContainer(container);
    checkMounts(container, volumeNames);
  }
  for (const container of regular) checkProbesAndHooks(container, spec);
  checkHostPorts(regular);
  for (const container of init) {
    if (container.at("restartPolicy").text === "Always") checkProbesAndHooks(container, spec);
    else
      forbidFields(
        container,
        ["lifecycle", ...probes],
        "may not be set for init containers without restartPolicy=Always",
      );
  }
  const targets = new Set([...regular, ...init].map((container) => container.at("name").text));
  for (const container of ephemeral) {
    const forbidden = ["ports", "resources", "resizePolicy", "lifecycle", ...probes];
    forbidFields(container, forbidden, "cannot be set for an ephemeral container");
    const target = container.at("targetContainerName");
    if (!target.isEmpty && !targets.has(target.text)) reportNotFound(target);
  }
}

function forbidFields(container: Field, names: readonly string[], detail: string): void {
  for (const name of names) container.at(name).ifPresent?.forbidden(detail);
}

function reportNotFound(name: Field): void {
  name.report({
    reason: "FieldValueNotFound",
    field: name.path,
    message: `Not found: ${goQuote(name.text)}`,
  });
}

function checkContainer(container: Field): void {
  container.at("name").require()?.matches(validateDns1123Label);
  container.at("image").require();
  container.at("imagePullPolicy").oneOf(["Always", "IfNotPresent", "Never"]);
  container.at("restartPolicy").oneOf(["Always", "Never", "OnFailure"]);
  container.at("terminationMessagePolicy").oneOf(["File", "FallbackToLogsOnError"]);
  checkPorts(container.at("ports").items);
  for (const variable of container.at("env").items) checkVariable(variable);
  checkEnvFrom(container.at("envFrom"));
  checkResources(container.at("resources"));
  checkResizePolicies(container.at("resizePolicy"));
  checkContainerSecurity(container.at("securityContext"));
}

function checkPorts(ports: readonly Field[]): void {
  const names = ports.flatMap((port) => port.at("name").ifPresent ?? []);
  checkUnique(names);
  for (const name of names) name.matches(validatePortName);
  for (const port of ports) {
    if (port.at("containerPort").require()) checkPort(port.at("containerPort"));
    port.at("hostPort").ifPresent?.between(1, 65_535);
    port.at("protocol").oneOf(protocols);
  }
}

function checkHostPorts(containers: readonly Field[]): void {
  const taken = new Set<string>();
  for (const port of containers.flatMap((container) => container.at("ports").items)) {
    const hostPort = port.at("hostPort");
    if (hostPort.isEmpty) continue;
    const socket = `${port.at("protocol").text}/${port.at("hostIP").text}/${hostPort.number}`;
    if (taken.has(socket)) hostPort.duplicate(socket);
    taken.add(socket);
  }
}

function validateVariableName(name: string): string[] {
  return /^[ -<>-~]*$/.test(name) ? [] : ["must consist of printable ASCII characters other than '='"];
}

const variableSources = ["fieldRef", "resourceFieldRef", "configMapKeyRef", "secretKeyRef", "fileKeyRef"];

function checkVariable(variable: Field): void {
  variable.at("name").require()?.matches(validateVariableName);
  const source = variable.at("valueFrom");
  if (!source.isSet) return;
  if (variableSources.filter((name) => source.at(name).isSet).length !== 1) {
    source.invalid(`must specify exactly one of ${variableSources.join(", ")}`, "");
  } else if (!variable.at("value").isEmpty) {
    source.invalid("may not be specified when `value` is not empty", "");
  }
  checkDownwardApi(source, "env");
  for (const reference of [source.at("configMapKeyRef"), source.at("secretKeyRef")]) {
    if (!reference.isSet) continue;
    reference.at("name").matches(validateDns1123Subdomain);
    reference.at("key").require()?.matches(validateConfigMapKey);
  }
}

function checkEnvFrom(sources: Field): void {
  for (const source of sources.items) {
    source.at("prefix").matches(validateVariableName);
    const references = [source.at("configMapRef"), source.at("secretRef")].filter(({ isSet }) => isSet);
    if (references.length !== 1)
      sources.invalid("each item needs exactly one of configMapRef and secretRef", "");
    for (const name of references.map((reference) => reference.at("name"))) {
      // kube-apiserver checks this name as a prefix, so it may end with a hyphen.
      name.require()?.matches((text) => validateDns1123Subdomain(text.replace(/-$/, "a")));
    }
  }
}

function checkResizePolicies(policies: Field): void {
  checkUnique(policies.items.map((policy) => policy.at("resourceName").reportedAt(policy.path)));
  for (const policy of policies.items) {
    requireOneOf(policy.at("resourceName").reportedAt(policies.path), ["cpu", "memory"]);
    requireOneOf(policy.at("restartPolicy").reportedAt(policies.path), ["NotRequired", "RestartContainer"]);
  }
}

function checkMounts(container: Field, volumeNames: ReadonlySet<string>): void {
  const mounts = container.at("volumeMounts");
  const paths = new Set<string>();
  for (const mount of mounts.items) {
    mount.at("name").require();
    if (!volumeNames.has(mount.at("name").text)) reportNotFound(mount.at("name"));
    const path = mount.at("mountPath");
    if (path.require() && paths.has(path.text)) path.invalid("must be unique");
    paths.add(path.text);

    // kube-apiserver reports these fields without the index of the mount.
    const unindexed = mount.reportedAt(mounts.path);
    checkRelativePath(unindexed.at("subPath"));
    checkRelativePath(unindexed.at("subPathExpr"));
    const propagation = unindexed.at("mountPropagation");
    propagation.oneOf(["Bidirectional", "HostToContainer", "None"]);
    if (propagation.text === "Bidirectional" && container.at("securityContext.privileged").isEmpty) {
      propagation.forbidden("Bidirectional requires a privileged container");
    }
  }
}

function checkProbesAndHooks(container: Field, spec: Field): void {
  for (const name of probes) {
    const probe = container.at(name);
    if (!probe.isSet) continue;
    checkHandler(probe);
    checkNonNegative(probe, [
      "initialDelaySeconds",
      "timeoutSeconds",
      "periodSeconds",
      "successThreshold",
      "failureThreshold",
    ]);
    const grace = probe.at("terminationGracePeriodSeconds");
    grace.atLeast(1);
    if (name === "readinessProbe") grace.ifPresent?.invalid("must not be set for readiness probes");
    else if (probe.at("successThreshold").number !== 1) probe.at("successThreshold").invalid("must be 1");
  }
  const graceSeconds = Math.max(spec.at("terminationGracePeriodSeconds").number, 0);
  for (const hook of [container.at("lifecycle.postStart"), container.at("lifecycle.preStop")]) {
    if (hook.isSet) checkHandler(hook);
    const { number: seconds } = hook.at("sleep.seconds");
    if (seconds < 0 || seconds > graceSeconds) {
      hook
        .at("sleep")
        .invalid(`must be between 0 and terminationGracePeriodSeconds (${graceSeconds})`, seconds);
    }
  }
}

function checkHandler(handler: Field): void {
  const type = chosenMember(handler, ["exec", "httpGet", "tcpSocket", "grpc", "sleep"], "handler type");
  if (type === undefined) return handler.required("must specify a handler type");
  const action = handler.at(type);
  if (type === "exec") action.at("command").require();
  else if (type !== "sleep") checkPortOrName(action.at("port"));
  action.at("scheme").oneOf(["HTTP", "HTTPS"]);
  for (const header of action.at("httpHeaders").items) {
    const { text } = header.at("name");
    if (!/^[-A-Za-z0-9]+$/.test(text)) {
      action.at("httpHeaders").invalid("a header name must consist of alphanumeric characters or '-'", text);
    }
  }
}
