import { fileURLToPath } from "node:url";
import { peerAbsence, peerProgram } from "../../test/support/peer-programs.ts";
import { clientNode } from "./npm-installs.ts";

export interface ClientCommand {
  readonly command: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

/** An informer implementation to measure. */
export interface BenchClient {
  readonly name: string;
  /** Whether it only runs against kube-apiserver, for example because it needs protobuf or streaming lists. */
  readonly needsKubeApiserver: boolean;
  /** Returns why it cannot run here, or `undefined` if it can. */
  readonly skipReason: () => Promise<string | undefined>;
  readonly version: () => Promise<string>;
  readonly command: (kubeconfig: string) => Promise<ClientCommand>;
}

const clientFile = (name: string): string => fileURLToPath(new URL(`clients/${name}.js`, import.meta.url));
const present = async (): Promise<undefined> => undefined;

/** In report order. */
export const benchClients: readonly BenchClient[] = [
  meridian("Meridian", []),
  meridian("Meridian, stream", ["--streaming"]),
  meridian("Meridian, decoding", ["--decode"]),
  meridian("Meridian, protobuf", ["--protobuf"]),
  meridian("Meridian, protobuf, decoding", ["--protobuf", "--decode"]),
  clientGo("client-go, JSON", "application/json", false),
  clientGo("client-go, JSON, stream", "application/json", true),
  clientGo("client-go, protobuf", "application/vnd.kubernetes.protobuf", false),
  clientGo("client-go, protobuf, stream", "application/vnd.kubernetes.protobuf", true),
  clientNodeInformer("1.4.0"),
  clientNodeInformer("2.0.1"),
];

function meridian(name: string, args: readonly string[]): BenchClient {
  const needsKubeApiserver = args.some((arg) => arg !== "--decode");
  return { name, needsKubeApiserver, ...onNode("meridian-informer", async () => args) };
}

function clientGo(name: string, contentType: string, streaming: boolean): BenchClient {
  return {
    name,
    needsKubeApiserver: name !== "client-go, JSON",
    skipReason: () => peerAbsence("client-go-informer"),
    version: async () => "client-go 0.36.3",
    command: async (kubeconfig) => ({
      command: [
        await peerProgram("client-go-informer"),
        "informer",
        ...["--kubeconfig", kubeconfig, "--content-type", contentType],
      ],
      env: { KUBE_FEATURE_WatchListClient: String(streaming) },
    }),
  };
}

function clientNodeInformer(version: string): BenchClient {
  const args = async (): Promise<readonly string[]> => ["--module", await clientNode(version)];
  return {
    name: `client-node ${version}`,
    needsKubeApiserver: false,
    ...onNode("client-node-informer", args),
  };
}

/** The fields shared by all clients that run on Node. */
function onNode(
  file: string,
  args: () => Promise<readonly string[]>,
): Omit<BenchClient, "name" | "needsKubeApiserver"> {
  return {
    skipReason: present,
    version: async () => `Node ${process.version}`,
    command: async (kubeconfig) => ({
      command: [
        process.execPath,
        ...["--expose-gc", clientFile(file), "--kubeconfig", kubeconfig],
        ...(await args()),
      ],
    }),
  };
}
