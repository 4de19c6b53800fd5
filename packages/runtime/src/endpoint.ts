/** An IP address in text form and a port. The caller must resolve host names first. */
export interface Endpoint {
  readonly address: string;
  readonly port: number;
}

/** Formats an endpoint as `192.0.2.1:53` or `[2001:db8::1]:53`. */
export function formatEndpoint({ address, port }: Endpoint): string {
  return address.includes(":") ? `[${address}]:${port}` : `${address}:${port}`;
}
