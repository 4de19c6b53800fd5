import type { KubeClient } from "@meridian/controller";
import { isStatusError, podType, type Pod } from "@meridian/kube";
import type { LabCopy } from "./lab-copy.ts";
import { labNamespace, newPod, withNextValue } from "./lab-pods.ts";
import { pageUser } from "./lab-users.ts";
import type { LabView } from "./lab-view.ts";

/**
 * Performs the user's writes. API server rejections are logged instead of thrown, because the lab exists to show them.
 */
export class PageWriter {
  readonly #client: KubeClient;
  readonly #view: LabView;

  constructor(client: KubeClient, view: LabView) {
    this.#client = client;
    this.#view = view;
  }

  async create(name: string, fieldManager: string = pageUser): Promise<void> {
    await this.#write("create", name, () => this.#client.create(podType, newPod(name), { fieldManager }));
  }

  async change(name: string): Promise<void> {
    await this.#write("change", name, async () => {
      const pod = await this.#client.get<Pod>(podType, { name, namespace: labNamespace });
      await this.#client.update(podType, withNextValue(pod), asPage);
    });
  }

  async delete(name: string): Promise<void> {
    const ref = { name, namespace: labNamespace };
    await this.#write("delete", name, () => this.#client.delete(podType, ref, { gracePeriodSeconds: 0 }));
  }

  /** Updates a Pod based on a copy's version of it. Returns false if the copy does not have the Pod. */
  async changeAsSeenBy(copy: LabCopy, name: string): Promise<boolean> {
    const pod = copy.informer.lister.get(`${labNamespace}/${name}`);
    if (pod === undefined) return false;
    const { line } = this.#view;
    const sentVersion = line.versionOf(pod.metadata.resourceVersion ?? "");
    const about = { copy: copy.name, name, sentVersion };
    try {
      const { metadata } = await this.#client.update(podType, withNextValue(pod), asPage);
      const version = line.versionOf(metadata.resourceVersion ?? "");
      this.#view.log({ code: "staleWriteAccepted", ...about, version });
    } catch (error) {
      if (!isStatusError(error)) throw error;
      await this.#view.refresh();
      const pods = this.#view.reading?.pods ?? [];
      const current = pods.find(({ metadata }) => metadata.name === name)?.metadata.resourceVersion;
      this.#view.log({
        code: "staleWriteRefused",
        ...about,
        status: error.code,
        reason: error.reason ?? "",
        currentVersion: current === undefined ? null : line.versionOf(current),
      });
    }
    return true;
  }

  async #write(
    action: "create" | "change" | "delete",
    name: string,
    write: () => Promise<unknown>,
  ): Promise<void> {
    try {
      await write();
    } catch (error) {
      if (!isStatusError(error)) throw error;
      this.#view.log({ code: "pageRefused", action, name, status: error.code, reason: error.reason ?? "" });
    }
  }
}

const asPage = { fieldManager: pageUser };
