/** The default admission plugins that set a Pod's priority, tolerations and overhead. */
import { deepEqual, forbidden, isJsonArray, type Json, type JsonObject } from "@meridian/kube";
import { type AdmissionPlugin, isFor } from "../context/admission-plugin.ts";
import type { ApiContext } from "../context/api-context.ts";
import { type ApiObject, asJson } from "../resource/definition.ts";
import { textsOf } from "../resource/rules/checks.ts";
import { type Field, fieldOf } from "../resource/rules/field.ts";
import { specOf, withSpec } from "../resource/rules/workloads/object-spec.ts";

/** Resolves a Pod's PriorityClass, and allows only one class to be the default. */
export function priority(context: ApiContext): AdmissionPlugin {
  const classes = (): Promise<IteratorObject<ApiObject>> =>
    context.objects.all(context.registry.builtIn("scheduling.k8s.io", "priorityclasses"));
  return (request) => {
    if (request.operation === "DELETE") return undefined;
    if (isFor(request, "scheduling.k8s.io", "priorityclasses")) {
      return { validate: async (object) => checkSingleDefault(object, await classes()) };
    }
    if (!isFor(request, "", "pods")) return undefined;
    const { oldObject } = request;
    return {
      mutate: async (pod) =>
        oldObject ? withPriorityOf(pod, oldObject) : withPriority(pod, await classes()),
    };
  };
}

function checkSingleDefault(object: ApiObject, classes: IteratorObject<ApiObject>): void {
  const { name = "" } = object.metadata;
  const other = classes.find((stored) => stored["globalDefault"] === true && stored.metadata.name !== name);
  if (object["globalDefault"] !== true || other === undefined) return;
  const message = `PriorityClass ${other.metadata.name} is already marked as default. Only one default can exist`;
  throw forbidden({ group: "scheduling.k8s.io", plural: "priorityclasses" }, name, message);
}

function withPriority(pod: ApiObject, classes: IteratorObject<ApiObject>): ApiObject {
  const spec = specOf(pod);
  const { text: name } = spec.at("priorityClassName");
  const chosen = classes.find((stored) =>
    name === "" ? stored["globalDefault"] === true : stored.metadata.name === name,
  );
  if (name !== "" && chosen === undefined)
    throw rejection(pod, `no PriorityClass with name ${name} was found`);
  const resolved = {
    priority: (chosen?.["value"] ?? 0) as number,
    preemptionPolicy: (chosen?.["preemptionPolicy"] ?? "PreemptLowerPriority") as string,
  };
  for (const [field, value] of Object.entries(resolved)) {
    if ((spec.at(field).value ?? value) !== value) {
      throw rejection(
        pod,
        `spec.${field} must be omitted or be ${value}, because it is computed from spec.priorityClassName`,
      );
    }
  }
  return withSpec(pod, { ...resolved, priorityClassName: () => chosen?.metadata.name });
}

/** An update may omit the fields that were resolved on create. */
function withPriorityOf(pod: ApiObject, old: ApiObject): ApiObject {
  const kept = (field: string) => (value: Json | undefined) => value ?? specOf(old).at(field).value;
  return withSpec(pod, { priority: kept("priority"), preemptionPolicy: kept("preemptionPolicy") });
}

/** Lets a Pod stay on a node that is not ready or unreachable for 300 s, unless it has its own toleration. */
export const defaultTolerationSeconds: AdmissionPlugin = (request) =>
  request.operation !== "DELETE" && isFor(request, "", "pods")
    ? { mutate: withDefaultTolerations }
    : undefined;

function withDefaultTolerations(pod: ApiObject): ApiObject {
  const own = specOf(pod).at("tolerations").items;
  const isTolerated = (key: string): boolean =>
    own.some(
      (given) =>
        [key, ""].includes(given.at("key").text) && ["NoExecute", ""].includes(given.at("effect").text),
    );
  const added = ["node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable"]
    .filter((key) => !isTolerated(key))
    .map((key) => ({ key, operator: "Exists", effect: "NoExecute", tolerationSeconds: 300 }));
  return withTolerations(pod, added);
}

/** Copies the overhead and the scheduling constraints of a Pod's RuntimeClass. */
export function runtimeClass(context: ApiContext): AdmissionPlugin {
  const mutate = async (pod: ApiObject): Promise<ApiObject> => {
    const { text: name } = specOf(pod).at("runtimeClassName");
    if (name === "") return withOverhead(pod, undefined);
    const found = await context.objects.read(context.registry.builtIn("node.k8s.io", "runtimeclasses"), {
      name,
    });
    if (found === undefined) throw rejection(pod, `pod rejected: RuntimeClass "${name}" not found`);
    const runtime = fieldOf(asJson(found.object));
    return withScheduling(withOverhead(pod, runtime.at("overhead.podFixed").value), runtime.at("scheduling"));
  };
  return (request) => (request.operation === "CREATE" && isFor(request, "", "pods") ? { mutate } : undefined);
}

function withOverhead(pod: ApiObject, overhead: Json | undefined): ApiObject {
  const given = specOf(pod).at("overhead");
  if (!given.isEmpty && !deepEqual(given.value, overhead)) {
    throw rejection(
      pod,
      "pod rejected: spec.overhead must be omitted or equal the overhead of the Pod's RuntimeClass",
    );
  }
  return given.isEmpty ? withSpec(pod, { overhead: () => overhead }) : pod;
}

function withScheduling(pod: ApiObject, scheduling: Field): ApiObject {
  const own = specOf(pod).at("nodeSelector");
  const nodeSelector = textsOf(scheduling.at("nodeSelector"));
  for (const [key, value] of Object.entries(nodeSelector)) {
    if ((own.item(key).value ?? value) !== value) {
      throw rejection(
        pod,
        `conflict: spec.nodeSelector[${key}] must be omitted or be "${value}", as in the RuntimeClass`,
      );
    }
  }
  const selecting = scheduling.at("nodeSelector").isEmpty ? pod : withSpec(pod, { nodeSelector });
  return withTolerations(
    selecting,
    scheduling.at("tolerations").items.map(({ value }) => value as JsonObject),
  );
}

function withTolerations(pod: ApiObject, tolerations: readonly JsonObject[]): ApiObject {
  const own = specOf(pod).at("tolerations").value ?? [];
  if (!isJsonArray(own)) return pod;
  const added = tolerations.filter((toleration) => !own.some((given) => deepEqual(given, toleration)));
  return added.length === 0 ? pod : withSpec(pod, { tolerations: () => [...own, ...added] });
}

function rejection({ metadata }: ApiObject, message: string): Error {
  return forbidden({ group: "", plural: "pods" }, metadata.name ?? metadata.generateName ?? "", message);
}
