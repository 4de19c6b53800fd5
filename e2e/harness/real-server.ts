import { clientFromKubeconfig, type KubeClient } from "@meridian/controller";
import { roleBindingType, roleType } from "@meridian/kube";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import type {
  AllowedAccess,
  WireFormatOptions,
  Credential,
  ServerUnderTest,
  ServerUser,
} from "../../test/support/controller-suite/server-under-test.ts";
import type { TcpProxy } from "../../test/support/tcp-proxy.ts";
import { startRealControlPlane } from "../../test/support/real-control-plane.ts";
import type { RealControlPlane, RealControlPlaneOptions } from "../../test/support/real-control-plane.ts";

/** Adapts a real kube-apiserver and etcd to the controller library's conformance suite. */
export class RealServer implements ServerUnderTest {
  readonly name = "kube-apiserver";
  readonly plane: RealControlPlane;
  readonly informerOptions: WireFormatOptions;
  readonly #client: KubeClient;
  #roles = 0;

  private constructor(plane: RealControlPlane, client: KubeClient, informerOptions: WireFormatOptions) {
    this.informerOptions = informerOptions;
    this.plane = plane;
    this.#client = client;
  }

  static async start(
    options: RealControlPlaneOptions & { readonly informerOptions?: WireFormatOptions } = {},
  ): Promise<RealServer> {
    const plane = await startRealControlPlane(options);
    const runtime = nodeRuntime({ dataFolder: plane.folder, log: silentLogger });
    return new RealServer(
      plane,
      clientFromKubeconfig(runtime, plane.kubeconfig("admin")),
      options.informerOptions ?? {},
    );
  }

  kubeconfig(user: ServerUser, options: { readonly url?: string; readonly by?: Credential } = {}): string {
    return this.plane.kubeconfig(user, options);
  }

  proxy(): Promise<TcpProxy & { readonly url: string }> {
    return this.plane.proxy();
  }

  async allow({ namespace, group, resource, verbs }: AllowedAccess): Promise<void> {
    const name = `allowed-${++this.#roles}`;
    await this.#client.create(roleType, {
      apiVersion: "rbac.authorization.k8s.io/v1",
      kind: "Role",
      metadata: { name, namespace },
      rules: [{ apiGroups: [group], resources: [resource], verbs }],
    });
    await this.#client.create(roleBindingType, {
      apiVersion: "rbac.authorization.k8s.io/v1",
      kind: "RoleBinding",
      metadata: { name, namespace },
      roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "Role", name },
      subjects: [{ apiGroup: "rbac.authorization.k8s.io", kind: "User", name: "restricted" }],
    });
  }

  async compactHistory(): Promise<void> {
    await this.plane.compact();
    // Otherwise the watch cache would keep serving old versions.
    await this.plane.restart("killed");
  }

  restart(how: "in order" | "killed"): Promise<void> {
    return this.plane.restart(how);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#client[Symbol.asyncDispose]();
    await this.plane[Symbol.asyncDispose]();
  }
}
