import { createSocket } from "node:dgram";
import { composeRawQuestion, parseRawHeader } from "./raw-question.ts";
import type { RawHeader, RawQuestion } from "./raw-question.ts";

/** Sends one UDP query to a server on loopback. Returns `undefined` if there is no response within `timeoutMs`. */
export async function queryUdp(
  port: number,
  { address = "127.0.0.1", ...question }: Omit<RawQuestion, "id"> & { readonly address?: string },
  timeoutMs: number,
): Promise<{ readonly header: RawHeader; readonly message: Buffer } | undefined> {
  const socket = createSocket("udp4");
  let timer: NodeJS.Timeout | undefined;
  try {
    return await new Promise((resolve) => {
      timer = setTimeout(() => resolve(undefined), timeoutMs);
      socket.on("error", () => resolve(undefined));
      socket.on("message", (message) => resolve({ header: parseRawHeader(message), message }));
      socket.send(composeRawQuestion({ ...question, id: 1 }), port, address);
    });
  } finally {
    clearTimeout(timer);
    socket.close();
  }
}
