import type { Endpoint } from "../endpoint.ts";
import { deferred, type UdpServer, type UdpServerOptions, type UdpSocket } from "../network.ts";
import { ReusedClient } from "../reused-client.ts";
import type { NodeContext } from "./fabric.ts";
import { isWildcard, type DatagramSink } from "./host.ts";

/** Answers each datagram like `runtime/node` does, and overwrites the buffers after each call. */
export function serveSimUdp(context: NodeContext, options: UdpServerOptions): UdpServer {
  const { fabric, host, boot } = context;
  const { answer, defer } = options;
  const random = fabric.world.random(`datagram offsets/${host.name}`);
  const client = new ReusedClient("udp");
  let open = true;
  const output = new Uint8Array(65_535);
  const sink = host.datagramPorts.bind(options, (local) => ({
    local,
    receive(datagram, from) {
      client.setText(from.address, from.port);
      // The random offset and the fill bytes expose handlers that assume offset 0 or retain a view of the buffer.
      const offset = random.below(8);
      const input = new Uint8Array(offset + datagram.length + random.below(8)).fill(0xa5);
      input.set(datagram, offset);
      const length = answer(input, offset, datagram.length, client, output);
      input.fill(0x5a);
      if (length === 0) return;
      const source = isWildcard(local.address) ? host.sourceFor(from.address) : local.address;
      const route = { from: { address: source, port: local.port }, to: { ...from } };
      if (length === deferred) {
        defer?.(new Uint8Array(datagram), client.copy(), (bytes) => {
          if (boot.alive && open) fabric.sendDatagram(host, bytes, route);
        });
        return;
      }
      fabric.sendDatagram(host, output.subarray(0, length), route);
      output.fill(0x5a, 0, length);
    },
  }));
  return {
    local: sink.local,
    [Symbol.asyncDispose]: async () => {
      open = false;
      host.datagramPorts.release(sink);
    },
  };
}

/** Binds a client socket. Each received buffer is overwritten after the callback returns. */
export function bindSimUdp(
  context: NodeContext,
  requested: Endpoint,
  onDatagram: (datagram: Uint8Array, from: Endpoint) => void,
): UdpSocket {
  const { fabric, host, boot } = context;
  let open = true;
  const sink: DatagramSink = host.datagramPorts.bind(requested, (local) => ({
    local,
    receive(datagram, from) {
      const bytes = new Uint8Array(datagram);
      onDatagram(bytes, { ...from });
      bytes.fill(0x5a);
    },
  }));
  const { local } = sink;
  return {
    local,
    send(datagram, to) {
      if (!boot.alive || !open) return;
      const source = isWildcard(local.address) ? host.sourceFor(to.address) : local.address;
      const route = { from: { address: source, port: local.port }, to: { ...to } };
      fabric.sendDatagram(host, datagram, route);
    },
    [Symbol.asyncDispose]: async () => {
      open = false;
      host.datagramPorts.release(sink);
    },
  };
}
