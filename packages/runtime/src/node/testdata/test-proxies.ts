import { once } from "node:events";
import { createServer as createHttpServer } from "node:http";
import { createServer as createHttpsServer } from "node:https";
import { connect, createServer, type AddressInfo, type Server, type Socket } from "node:net";

import type { PemIdentity } from "./test-certificates.ts";

/** A proxy on loopback that records its requests. */
export interface TestProxy extends AsyncDisposable {
  readonly port: number;
  /** The `host:port` of each requested connection, with the credentials that were sent. */
  readonly requested: string[];
}

/** Starts a CONNECT proxy. If `login` is set, requests without it get a 407. */
export async function startConnectProxy(
  options: { readonly login?: string; readonly tls?: PemIdentity } = {},
): Promise<TestProxy> {
  const requested: string[] = [];
  const server =
    options.tls === undefined
      ? createHttpServer()
      : createHttpsServer({ cert: options.tls.certificatePem, key: options.tls.privateKeyPem });
  server.on("connect", (request, near: Socket) => {
    const login = Buffer.from(
      String(request.headers["proxy-authorization"] ?? "").slice(6),
      "base64",
    ).toString();
    requested.push(`${login === "" ? "" : `${login}@`}${request.url ?? ""}`);
    near.on("error", () => {});
    if (options.login !== undefined && login !== options.login) {
      near.end("HTTP/1.1 407 Proxy Authentication Required\r\ncontent-length: 0\r\n\r\n");
      return;
    }
    const { hostname, port } = new URL(`http://${request.url ?? ""}`);
    join(near, { hostname, port: Number(port) }, () => near.write("HTTP/1.1 200 OK\r\n\r\n"));
  });
  return listening(server, requested);
}

/** Starts a SOCKS5 proxy that accepts names and addresses. If `login` is set, it is required. */
export async function startSocksProxy(options: { readonly login?: string } = {}): Promise<TestProxy> {
  const requested: string[] = [];
  const server = createServer((near) => {
    near.on("error", () => {});
    void serveSocks(near, requested, options.login).catch(() => near.destroy());
  });
  return listening(server, requested);
}

async function serveSocks(near: Socket, requested: string[], login: string | undefined): Promise<void> {
  const read = async (length: number): Promise<Buffer> => {
    for (;;) {
      const bytes = near.read(length) as Buffer | null;
      if (bytes !== null) return bytes;
      await once(near, "readable");
    }
  };
  const [, count = 0] = await read(2);
  const methods = await read(count);
  if (login !== undefined && !methods.includes(2)) {
    near.end(Buffer.of(5, 0xff));
    return;
  }
  near.write(Buffer.of(5, login === undefined ? 0 : 2));
  let who = "";
  if (login !== undefined) {
    const [, nameLength = 0] = await read(2);
    const name = (await read(nameLength)).toString();
    const [wordLength = 0] = await read(1);
    who = `${name}:${(await read(wordLength)).toString()}`;
    near.write(Buffer.of(1, who === login ? 0 : 1));
    if (who !== login) {
      near.end();
      return;
    }
  }
  const [, , , kind] = await read(4);
  const [nameLength = 0] = kind === 3 ? await read(1) : [];
  const host = await read(kind === 1 ? 4 : kind === 4 ? 16 : nameLength);
  const hostname = kind === 1 ? host.join(".") : host.toString();
  const port = (await read(2)).readUInt16BE();
  requested.push(`${who === "" ? "" : `${who}@`}${hostname}:${port}`);
  join(near, { hostname, port }, () => near.write(Buffer.of(5, 0, 0, 1, 0, 0, 0, 0, 0, 0)));
}

function join(near: Socket, to: { hostname: string; port: number }, onOpen: () => void): void {
  const far = connect(to.port, to.hostname, () => {
    onOpen();
    near.pipe(far);
    far.pipe(near);
  });
  far.on("error", () => near.destroy());
  near.on("close", () => far.destroy());
}

async function listening(server: Server, requested: string[]): Promise<TestProxy> {
  const sockets = new Set<Socket>();
  server.on("connection", (socket: Socket) => sockets.add(socket));
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  return {
    port: (server.address() as AddressInfo).port,
    requested,
    async [Symbol.asyncDispose]() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
