import { createSocket } from "node:dgram";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import path from "node:path";
import type { KubeClient } from "@meridian/controller";
import { composeMessage, parseMessage } from "@meridian/dns";
import { endpointSliceType, serviceType, type Service } from "@meridian/kube";
import { LoggedProcess } from "../../harness/logged-process.ts";
import { ip } from "./network.ts";

/**
 * nginx in front of the LoadBalancer Service in the namespace k8gb, configured like ingress-nginx's UDP services. It looks up
 * the ready endpoints by DNS once a second, because reloading nginx would itself lose replies.
 */
export class LoadBalancer implements AsyncDisposable {
  /** The addresses that new flows are sent to. */
  backends: readonly string[] = [];
  readonly #client: KubeClient;
  readonly #address: string;
  readonly #folder: string;
  readonly #discovery = createSocket("udp4");
  #nginx: LoggedProcess | undefined;

  constructor(options: { readonly client: KubeClient; readonly address: string; readonly folder: string }) {
    this.#client = options.client;
    this.#address = options.address;
    this.#folder = options.folder;
    this.#discovery.on("message", (query, from) => {
      const { id, questions } = parseMessage(query);
      // nginx would cache an empty answer for longer. Nothing listens at the placeholder.
      const addresses = this.backends.length > 0 ? this.backends : ["127.0.0.9"];
      const answers = addresses.map((data) => ({
        name: questions[0]!.name,
        type: "A",
        class: 1,
        ttl: 1,
        data,
      }));
      this.#discovery.send(
        composeMessage({ id, questions, answers, response: true }),
        from.port,
        from.address,
      );
    });
  }

  async sync(): Promise<void> {
    const namespace = "k8gb";
    const services = await this.#client.list(serviceType, { namespace });
    const service = services.items.find(({ spec }) => spec?.type === "LoadBalancer");
    const labelSelector = `kubernetes.io/service-name=${service?.metadata.name}`;
    const slices = await this.#client.list(endpointSliceType, { namespace, labelSelector });
    this.backends = slices.items
      .flatMap(({ endpoints }) => endpoints ?? [])
      .flatMap(({ addresses, conditions }) => (conditions?.ready === true ? addresses : []));
    if (service === undefined || service.status?.loadBalancer?.ingress !== undefined) return;
    this.#nginx ??= await this.#start(service);
    const body = { status: { loadBalancer: { ingress: [{ ip: this.#address }] } } };
    await this.#client.patch(
      serviceType,
      { namespace, name: service.metadata.name! },
      { type: "merge", subresource: "status", body },
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#nginx?.[Symbol.asyncDispose]();
    this.#discovery.close();
  }

  async #start({ spec }: Service): Promise<LoggedProcess> {
    await ip([`address replace ${this.#address}/32 dev lo`]);
    await once(this.#discovery.bind(0, "127.0.0.1"), "listening");
    // The default receive buffer overflows when a peer queries all hosts at once.
    const servers = (spec?.ports ?? []).map(
      ({ port, targetPort, protocol }) => `
  server {
    listen ${this.#address}:${port} ${protocol === "UDP" ? "udp rcvbuf=4m" : ""};
    set $backend endpoints.test:${targetPort};
    proxy_pass $backend;
  }`,
    );
    const file = path.join(this.#folder, "nginx.conf");
    await writeFile(
      file,
      `load_module /usr/lib/nginx/modules/ngx_stream_module.so;
daemon off;
master_process off;
pid ${this.#folder}/nginx.pid;
error_log stderr;
events { worker_connections 8192; }
stream {
  resolver 127.0.0.1:${this.#discovery.address().port} valid=1s ipv6=off;
  proxy_responses 1;
  proxy_timeout 600s;
  proxy_next_upstream off;${servers.join("")}
}
`,
    );
    return LoggedProcess.start(["nginx", "-e", "stderr", "-c", file], path.join(this.#folder, "nginx.log"));
  }
}
