import { Controller, createOrUpdate, watchObjects, watchOwned } from "meridian/controller";
import type { InformerFactory, KubeClient } from "meridian/controller";
import { deploymentType, ownerReferenceTo, type Deployment } from "meridian/kube";
import type { Runtime } from "meridian/runtime";
import { websiteType, type Website } from "./website.js";

export function websiteController(
  runtime: Runtime,
  { client, informers }: { client: KubeClient; informers: InformerFactory },
): Controller {
  const websites = informers.informer(websiteType);
  return new Controller(runtime, {
    name: "website",
    sources: [watchObjects(websites), watchOwned(informers.informer(deploymentType), { owner: websiteType })],
    async reconcile(key, signal) {
      const website = websites.lister.get(key);
      if (website === undefined) return;
      await createOrUpdate(client, deploymentType, { desired: deploymentOf(website), signal });
    },
  });
}

function deploymentOf(website: Website): Deployment {
  const { name = "", namespace } = website.metadata;
  const { image, replicas } = website.spec;
  const labels = { website: name };
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name, namespace, ownerReferences: [ownerReferenceTo(website, websiteType)] },
    spec: {
      replicas,
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [{ name: "web", image }] } },
    },
  };
}
