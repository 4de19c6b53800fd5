import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { Endpoint, Runtime } from "@meridian/runtime";
import { mmsgAvailability } from "@meridian/runtime/node";

/** The bundled `meridian` command, which is built before any test runs. */
const command = fileURLToPath(new URL("../../../../dist/package/cli/dist/main.js", import.meta.url));

const mmsg = mmsgAvailability();

/** The UDP datapaths, each with a reason to skip it if it is unavailable on this machine. */
export const datapaths: readonly { readonly datapath: "mmsg" | "dgram"; readonly skip: string | false }[] = [
  { datapath: "mmsg", skip: mmsg.available ? false : mmsg.reason },
  { datapath: "dgram", skip: false },
];

/** A running `meridian dns` process. */
export interface DnsCommand extends AsyncDisposable {
  readonly local: Endpoint;
}

/** Starts `meridian dns` on a free port of 127.0.0.1 with extra arguments, and resolves when it is serving. */
export async function startDnsCommand(args: readonly string[]): Promise<DnsCommand> {
  const words = [command, "dns", "--listen", "127.0.0.1:0", ...args];
  const child = spawn(process.execPath, words, { stdio: ["ignore", "pipe", "pipe"] });
  const closed = new Promise<void>((resolve) => child.once("close", () => resolve()));
  let printed = "";
  const port = await new Promise<number>((resolve, reject) => {
    const look = (chunk: Buffer): void => {
      printed += chunk.toString();
      const found = /Serving .* at 127\.0\.0\.1:(\d+)/.exec(printed);
      if (found !== null) resolve(Number(found[1]));
    };
    child.stdout.on("data", look);
    child.stderr.on("data", look);
    child.once("error", reject);
    void closed.then(() => reject(new Error(`meridian dns ended: ${printed}`)));
  });
  return {
    local: { address: "127.0.0.1", port },
    [Symbol.asyncDispose]: async () => {
      child.kill("SIGTERM");
      await closed;
    },
  };
}

/**
 * Sends a raw message over UDP, with retries, and returns the response. To test for a dropped message, pass `probe`, a
 * valid query with another ID. The result is then `undefined` if the probe is answered first.
 *
 * @throws Error if no response arrives
 */
export async function exchangeDatagram(
  runtime: Runtime,
  {
    to,
    message,
    probe,
  }: { readonly to: Endpoint; readonly message: Uint8Array; readonly probe?: Uint8Array },
): Promise<Uint8Array | undefined> {
  let reply: Uint8Array | undefined;
  let onLast = (): void => {};
  const last = new Promise<true>((resolve) => (onLast = () => resolve(true)));
  const isProbe = (octets: Uint8Array): boolean => octets[0] === probe?.[0] && octets[1] === probe?.[1];
  await using socket = await runtime.network.bindUdp({
    address: "127.0.0.1",
    port: 0,
    onDatagram(octets) {
      if (!isProbe(octets)) reply ??= octets.slice();
      if (probe === undefined || isProbe(octets)) onLast();
    },
  });
  for (let tries = 0; tries < 5; tries++) {
    socket.send(message, to);
    // Both reach the same server socket, which answers in order unless it hands a request to the pipeline.
    if (probe !== undefined) socket.send(probe, to);
    if ((await Promise.race([last, runtime.clock.sleep(2_000)])) === true) return reply;
  }
  throw new Error(`${to.address}:${to.port} does not answer`);
}
