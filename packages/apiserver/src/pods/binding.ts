import { conflict, invalid, notFound, notSupported, required, serverTimeout } from "@meridian/kube";
import type { ApiContext } from "../context/api-context.ts";
import { refOf } from "../objects/object-store.ts";
import type { ApiObject } from "../resource/definition.ts";
import { checkPreconditions } from "../verbs/delete.ts";
import { attemptsMax } from "../verbs/update-object.ts";
import type { VerbHandler } from "../verbs/verb-handler.ts";
import { type Pod, withPodCondition } from "./pod-conditions.ts";
import { podActionHandler } from "./serve-action.ts";

type Binding = ApiObject & { readonly target?: { readonly kind?: string; readonly name?: string } };

/** Assigns a Pod to a node, as a scheduler does. */
export const serveBinding: VerbHandler = podActionHandler({
  apiVersion: "v1",
  kind: "Binding",
  perform: bind,
});

async function bind(context: ApiContext, request: Binding, dryRun: boolean): Promise<void> {
  const pods = context.registry.builtIn("", "pods");
  const ref = refOf(request);
  const { kind = "Node", name: nodeName = "" } = request.target ?? {};
  const causes = [
    ...(kind === "Node" ? [] : [notSupported("target.kind", kind, ["Node"])]),
    ...(nodeName === "" ? [required("target.name")] : []),
  ];
  if (causes.length > 0) throw invalid({ group: "", kind: "Binding" }, ref.name, causes);

  // An update may not change `nodeName`, so this writes to the store directly.
  for (let attempt = 0; attempt < attemptsMax; attempt++) {
    const stored = await context.objects.read(pods, ref);
    if (stored === undefined) throw notFound(pods.definition, ref.name);
    checkPreconditions(pods, stored.object, request.metadata);
    const problem = whyUnbindable(stored.object);
    if (problem !== undefined)
      throw conflict({ group: "", plural: "pods/binding" }, ref.name, `pod ${ref.name} ${problem}`);
    const scheduled = { type: "PodScheduled", status: "True" };
    const bound = withPodCondition(onNode(stored.object, request), scheduled, context.runtime.clock.now());
    if (await (dryRun ? context.objects.dryRun(pods, bound) : context.objects.update(pods, bound, stored)))
      return;
  }
  throw serverTimeout(pods.definition, "update");
}

function whyUnbindable({ metadata, spec }: Pod): string | undefined {
  if (metadata.deletionTimestamp !== undefined) return "is being deleted, cannot be assigned to a host";
  if (spec?.nodeName) return `is already assigned to node "${spec.nodeName}"`;
  return spec?.schedulingGates?.length ? "has non-empty .spec.schedulingGates" : undefined;
}

/** The Pod also takes the Binding's labels and annotations. */
function onNode(pod: Pod, { metadata: { annotations, labels }, target }: Binding): Pod {
  const { nominatedNodeName: _, ...status } = pod.status ?? {};
  const metadata = {
    ...pod.metadata,
    ...(labels && { labels: { ...pod.metadata.labels, ...labels } }),
    ...(annotations && { annotations: { ...pod.metadata.annotations, ...annotations } }),
  };
  return { ...pod, metadata, spec: { ...pod.spec, nodeName: target?.name ?? "" }, status };
}
