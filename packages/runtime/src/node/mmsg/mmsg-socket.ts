import { formatEndpoint, type Endpoint } from "../../endpoint.ts";
import { networkFailure } from "../network-failure.ts";
import { libcError, loadLibc, type Libc } from "./libc.ts";
import { addressFamily, composeSocketAddress, parseSocketAddress } from "./socket-address.ts";

/** Describes a bound socket. It can be sent to a worker thread and used there. */
export interface MmsgDescriptor {
  readonly fd: number;
  readonly octetCount: 4 | 16;
  /**
   * Whether the socket is bound to a wildcard address. Each response must then set its source to the queried address.
   */
  readonly isWildcard: boolean;
}

/**
 * A UDP socket for `MmsgBatch`. It belongs to the process, so queued datagrams survive the restart of a worker thread.
 */
export interface MmsgSocket extends Disposable {
  readonly descriptor: MmsgDescriptor;
  readonly local: Endpoint;
  /** The receive buffer size that the kernel granted, out of the 4 MiB requested. */
  readonly receiveBufferBytes: number;
}

/** Linux constants. They are the same on all architectures that `mmsgAvailability` accepts. */
const datagramCloseOnExec = 2 | 0x8_0000;
const level = { ip: 0, socket: 1, ipv6: 41 } as const;
const option = {
  receiveBuffer: 8,
  reusePort: 15,
  receiveTimeout: 20,
  receiveBufferForce: 33,
  ipPacketInfo: 8,
  ipMtuDiscover: 10,
  ipv6MtuDiscover: 23,
  ipv6Only: 26,
  ipv6ReceivePacketInfo: 49,
} as const;
/**
 * Disables path MTU discovery. Responses are too small to need it, and spoofed ICMP must not lower the MTU (RFC 9715).
 */
const mtuDiscoverOmit = 5;

/** The requested receive buffer size, which absorbs bursts while the thread is busy. The kernel may grant less. */
export const requestedReceiveBufferBytes: number = 4 * 1024 * 1024;
/** How long a receive blocks at most, so that the caller's loop can check whether to stop. */
const receiveTimeoutMs = 40;

/**
 * Binds a socket with `SO_REUSEPORT`, so that several sockets of this process can share a port. Call `assertPortFree`
 * first, because two servers that run as the same user could otherwise share the port unnoticed.
 *
 * @throws NetworkError `AddressInUse`, `AddressNotAvailable` or `PermissionDenied`
 */
export function openMmsgSocket(requested: Endpoint): MmsgSocket {
  const libc = loadLibc();
  const fd = bindSocket(libc, requested, { shared: true });
  try {
    const bound = new Uint8Array(28);
    if (libc.getsockname(fd, bound, Uint32Array.of(bound.length)) < 0) throw libcError(libc, "getsockname");
    const local = { address: requested.address, port: parseSocketAddress(bound).port };
    const octetCount = bound[0] === addressFamily.v4 ? 4 : 16;
    const isWildcard = bound.subarray(4, octetCount === 4 ? 8 : 24).every((byte) => byte === 0);
    setUp(libc, fd, { octetCount, isWildcard });
    return {
      descriptor: { fd, octetCount, isWildcard },
      local,
      receiveBufferBytes: growReceiveBuffer(libc, fd),
      [Symbol.dispose]: once(() => libc.close(fd)),
    };
  } catch (error) {
    libc.close(fd);
    throw networkFailure(`cannot listen on UDP ${formatEndpoint(requested)}`, error);
  }
}

/**
 * Checks that the port is free by briefly binding it exclusively.
 *
 * @throws NetworkError with the same codes as `openMmsgSocket`
 */
export function assertPortFree(requested: Endpoint): void {
  const libc = loadLibc();
  libc.close(bindSocket(libc, requested, { shared: false }));
}

function bindSocket(libc: Libc, requested: Endpoint, { shared }: { readonly shared: boolean }): number {
  const attempt = `cannot listen on UDP ${formatEndpoint(requested)}`;
  const address = composeSocketAddress(requested);
  if (address === undefined)
    throw networkFailure(attempt, Object.assign(new Error("invalid IP address"), { code: "EINVAL" }));
  const isV6 = address[0] === addressFamily.v6;
  const fd = libc.socket(address[0]!, datagramCloseOnExec, 0);
  if (fd < 0) throw networkFailure(attempt, libcError(libc, "socket"));
  try {
    if (shared) set(libc, fd, { level: level.socket, name: option.reusePort, value: [1] });
    if (isV6) set(libc, fd, { level: level.ipv6, name: option.ipv6Only, value: [1] });
    if (libc.bind(fd, address, address.length) < 0) throw libcError(libc, "bind");
    return fd;
  } catch (error) {
    libc.close(fd);
    throw networkFailure(attempt, error);
  }
}

function setUp(libc: Libc, fd: number, socket: Omit<MmsgDescriptor, "fd">): void {
  const isV6 = socket.octetCount === 16;
  // struct timeval: two longs.
  set(libc, fd, {
    level: level.socket,
    name: option.receiveTimeout,
    value: [0, 0, receiveTimeoutMs * 1000, 0],
  });
  set(libc, fd, {
    level: isV6 ? level.ipv6 : level.ip,
    name: isV6 ? option.ipv6MtuDiscover : option.ipMtuDiscover,
    value: [mtuDiscoverOmit],
  });
  if (!socket.isWildcard) return;
  set(libc, fd, {
    level: isV6 ? level.ipv6 : level.ip,
    name: isV6 ? option.ipv6ReceivePacketInfo : option.ipPacketInfo,
    value: [1],
  });
}

/** Exceeds the system limit if the process has CAP_NET_ADMIN, and is capped at that limit otherwise. */
function growReceiveBuffer(libc: Libc, fd: number): number {
  const value = Int32Array.of(requestedReceiveBufferBytes);
  if (libc.setsockopt(fd, level.socket, option.receiveBufferForce, value, 4) < 0)
    libc.setsockopt(fd, level.socket, option.receiveBuffer, value, 4);
  libc.getsockopt(fd, level.socket, option.receiveBuffer, value, Uint32Array.of(4));
  // The kernel doubles the number for its own bookkeeping (socket(7)).
  return value[0]! / 2;
}

function set(
  libc: Libc,
  fd: number,
  to: { readonly level: number; readonly name: number; readonly value: readonly number[] },
): void {
  const value = Int32Array.from(to.value);
  if (libc.setsockopt(fd, to.level, to.name, value, value.byteLength) < 0)
    throw libcError(libc, `setsockopt ${to.level} ${to.name}`);
}

/** Prevents a double close, which could hit a descriptor number that has been reused. */
function once(close: () => void): () => void {
  let open = true;
  return () => {
    if (open) close();
    open = false;
  };
}
