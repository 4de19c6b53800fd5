import { KubeClient, connectionFromKubeconfig } from "@meridian/controller";
import { Authority, DnsClient, serveDns, type DnsServer } from "@meridian/dns";
import { parseOperatorConfig, startOperator, type Operator } from "@meridian/gslb";
import { nodeRuntime } from "@meridian/runtime/node";
import type { Logger, Runtime } from "@meridian/runtime";
import { dig, type DigAnswer } from "../../test/support/dig.ts";

const address = "127.0.0.1";

/** A log entry at level warn or error. */
export interface LoggedProblem {
  readonly level: "warn" | "error";
  readonly message: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

export interface OperatorOnClusterOptions {
  readonly kubeconfig: string;
  readonly dataFolder: string;
  /** Operator environment variables. The defaults describe a single cluster `eu` that serves `cloud.example.com`. */
  readonly settings?: Readonly<Record<string, string>>;
}

/** Runs the operator and its DNS server in the test process, against the cluster in a kubeconfig. */
export class OperatorOnCluster implements AsyncDisposable {
  readonly operator: Operator;
  readonly problems: LoggedProblem[];
  readonly #dns: DnsServer;
  readonly #parts: readonly AsyncDisposable[];

  private constructor(parts: {
    operator: Operator;
    problems: LoggedProblem[];
    dns: DnsServer;
    others: readonly AsyncDisposable[];
  }) {
    this.operator = parts.operator;
    this.problems = parts.problems;
    this.#dns = parts.dns;
    this.#parts = [parts.dns, ...parts.others];
  }

  static async start(options: OperatorOnClusterOptions): Promise<OperatorOnCluster> {
    const problems: LoggedProblem[] = [];
    const runtime = nodeRuntime({ dataFolder: options.dataFolder, log: loggerInto(problems) });
    const authority = new Authority({ random: runtime.random, clock: runtime.clock });
    const dns = await serveDns(runtime, { authority, listen: [{ address, port: 0 }] });
    const client = new KubeClient(runtime, connectionFromKubeconfig(runtime, options.kubeconfig));
    const dnsClient = new DnsClient(runtime, { from: address });
    const operator = startOperator(runtime, { client, authority, dnsClient, config: configOf(options) });
    return new OperatorOnCluster({ operator, problems, dns, others: [dnsClient, client] });
  }

  /** Queries the DNS server. */
  dig(name: string, type = "A"): Promise<DigAnswer> {
    return dig({ server: address, port: this.#dns.local[0]!.port, name, type });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.operator.stop();
    for (const part of this.#parts) await part[Symbol.asyncDispose]();
  }
}

function configOf({ settings = {} }: OperatorOnClusterOptions): OperatorConfig {
  const { config, problems } = parseOperatorConfig({
    CLUSTER_GEO_TAG: "eu",
    DNS_ZONES: "example.com:cloud.example.com:30",
    // Nothing listens on this port. The operator does not need a parent to serve the zone.
    EDGE_DNS_SERVERS: `${address}:9`,
    MERIDIAN_DNS_ADDRESSES: address,
    ...settings,
  });
  if (config === undefined) throw new Error(problems.map(({ message }) => message).join("; "));
  return config;
}

type OperatorConfig = Parameters<typeof startOperator>[1]["config"];

function loggerInto(problems: LoggedProblem[]): Runtime["log"] {
  const take =
    (level: LoggedProblem["level"]) =>
    (message: string, fields: Readonly<Record<string, unknown>> = {}): void =>
      void problems.push({ level, message, fields });
  const log: Logger = {
    error: take("error"),
    warn: take("warn"),
    info() {},
    debug() {},
    child: () => log,
  };
  return log;
}
