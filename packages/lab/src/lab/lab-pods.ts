import type { Pod } from "@meridian/kube";

/** The namespace of the lab's Pods, which are its only objects. */
export const labNamespace = "default";

/** The prefix of Pod names, as in `web-1`. */
export const podPrefix = "web";

/** Builds a minimal Pod that a real API server would also accept. */
export function newPod(name: string): Pod {
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name, namespace: labNamespace, labels: { app: podPrefix } },
    spec: { containers: [{ name: "web", image: "web:1" }] },
  };
}

/** The value that the page shows for a Pod: the image of its first container. */
export function valueOf(pod: Pod): string {
  return pod.spec?.containers?.[0]?.image ?? "";
}

/** The Pod with the next value: `web:1` becomes `web:2`. */
export function withNextValue(pod: Pod): Pod {
  const image = valueOf(pod);
  const [, name = image, number = "0"] = /^(.*?):(\d{1,6})$/.exec(image) ?? [];
  const [first, ...others] = pod.spec?.containers ?? [];
  const changed = { ...(first ?? { name: "web" }), image: `${name}:${Number(number) + 1}` };
  return { ...pod, spec: { ...pod.spec, containers: [changed, ...others] } };
}

/** `web-N`, where N is one more than the highest number taken, so that it cannot be confused with an earlier Pod. */
export function nextName(taken: Iterable<string>): string {
  const numbers = Array.from(taken, (name) => Number(/^web-(\d{1,6})$/.exec(name)?.[1] ?? 0));
  return `${podPrefix}-${Math.max(0, ...numbers) + 1}`;
}

/** The lowest of `web-1`, `web-2` and so on that is not taken. */
export function lowestFreeName(taken: ReadonlySet<string>): string {
  for (let number = 1; ; number++) {
    const name = `${podPrefix}-${number}`;
    if (!taken.has(name)) return name;
  }
}
