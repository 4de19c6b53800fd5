import { parentPort, type MessagePort } from "node:worker_threads";
import { ClosingStack, messageOf, silentLogger, systemCodeOf } from "@meridian/runtime";
import { consoleLogger } from "@meridian/runtime/node";
import { startApiserver } from "../apiserver/serve-apiserver.ts";

// The thread that runs the API servers of all test clusters of a process.

/** Starts a server. The next message on `port` stops it. Both are answered on `port`. */
export interface ServerRequest {
  readonly port: MessagePort;
  readonly folder: string;
  readonly verbose: boolean;
}

export interface ServerReply {
  readonly failure?: string;
}

/** Another process can take the free port between choosing it and listening on it. */
const attemptsMax = 5;

parentPort?.on("message", (request: ServerRequest) => {
  const { port } = request;
  const reply = (work: Promise<void>): void =>
    void work.then(
      () => port.postMessage({} satisfies ServerReply),
      (error: unknown) => port.postMessage({ failure: messageOf(error) } satisfies ServerReply),
    );
  const closing = new ClosingStack();
  port.once("message", () => reply(closing.close()));
  reply(start(request, closing));
});

async function start({ folder, verbose }: ServerRequest, closing: ClosingStack): Promise<void> {
  const log = verbose ? consoleLogger() : silentLogger;
  for (let attempt = 1; ; attempt++) {
    try {
      await startApiserver(
        { folder, storage: "ephemeral", address: "127.0.0.1", port: 0, disabledControllers: [] },
        { log, closing },
      );
      return;
    } catch (error) {
      await closing.close();
      if (systemCodeOf(error) !== "AddressInUse" || attempt === attemptsMax) throw error;
    }
  }
}
