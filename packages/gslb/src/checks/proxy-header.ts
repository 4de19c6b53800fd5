import type { Endpoint } from "@meridian/runtime";
import { ipFromText } from "@meridian/runtime/internal";

const v2Signature = Buffer.from("\r\n\r\n\0\r\nQUIT\n");
/** Version 2 and the command PROXY. */
const v2Command = 0x21;
const v2Tcp = { ipv4: 0x11, ipv6: 0x21 };

/** The PROXY protocol header of a connection. It names the real endpoints, so a tenant cannot choose the source. */
export function proxyHeader(version: "v1" | "v2", from: Endpoint, to: Endpoint): Uint8Array {
  const isIpv6 = to.address.includes(":");
  const source = from.address.replace(/%.*/, "");
  if (version === "v1")
    return Buffer.from(
      `PROXY ${isIpv6 ? "TCP6" : "TCP4"} ${source} ${to.address} ${from.port} ${to.port}\r\n`,
    );
  const ports = Buffer.alloc(4);
  ports.writeUInt16BE(from.port, 0);
  ports.writeUInt16BE(to.port, 2);
  const endpoints = Buffer.concat([ipFromText(source)!, ipFromText(to.address)!, ports]);
  return Buffer.concat([
    v2Signature,
    Buffer.of(v2Command, isIpv6 ? v2Tcp.ipv6 : v2Tcp.ipv4, 0, endpoints.length),
    endpoints,
  ]);
}
