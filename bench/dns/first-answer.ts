import { createSocket } from "node:dgram";
import { addressesOf, origin } from "./bench-zone.ts";
import { composeRawQuestion, parseRawHeader } from "./raw-question.ts";

/**
 * Polls a starting server every few milliseconds until it returns both addresses of `host1`. Other responses, such as
 * SERVFAIL while it loads, are ignored.
 *
 * @returns whether it answered correctly before `signal` aborted
 */
export function firstAnswer(port: number, signal: AbortSignal): Promise<boolean> {
  const question = composeRawQuestion({ id: 1, name: `host1.${origin}`, type: "A" });
  const address = Buffer.from(addressesOf(1)[0].split(".").map(Number));
  const socket = createSocket("udp4");
  return new Promise((resolve) => {
    const ask = setInterval(() => socket.send(question, port, "127.0.0.1", () => undefined), 2);
    const end = (answered: boolean): void => {
      clearInterval(ask);
      signal.removeEventListener("abort", onAbort);
      socket.close();
      resolve(answered);
    };
    const onAbort = (): void => end(false);
    signal.addEventListener("abort", onAbort, { once: true });
    socket.on("message", (message) => {
      const { rcode, answers } = parseRawHeader(message);
      if (rcode === 0 && answers === 2 && message.includes(address)) end(true);
    });
  });
}
