import { familyOf, withoutAddresses, type FamilyTargets } from "../../names/address-family.ts";
import { checkOfHost, type HealthCheck } from "./health-check-settings.ts";
import type { CheckVerdict, OutsideVerdict } from "./health-check-state.ts";
import type { HealthHistory } from "./health-history.ts";

/** One address of a host with this cluster's verdict. */
export interface CheckedAddress extends CheckVerdict {
  readonly address: string;
  /** True if kube-proxy sends this cluster's probes straight to the Pods, so that they miss the load balancer. */
  readonly staysInCluster?: boolean;
  /** True if a failure is ignored, so that an HTTP-01 challenge can reach the address. */
  readonly awaitsCertificate?: boolean;
  /** Set if the check also runs from outside. */
  readonly outside?: OutsideVerdict;
}

/** The active check of one host: what to probe, and the verdicts so far. */
export interface HostCheck {
  readonly settings: HealthCheck;
  readonly addresses: readonly CheckedAddress[];
  /** True once a probe has verified the host's certificate. */
  readonly hadCertificate?: boolean;
  /** Set until then, if a certificate may be on its way. */
  readonly certificateRequest?: CertificateRequest;
}

/** Returns the current verdict on an address, or `undefined` if it may be checked but is not being probed yet. */
export type CheckVerdicts = (host: string, address: string, check?: HealthCheck) => CheckVerdict | undefined;

/** `solving`: an HTTP-01 solver exists for the host. `requested`: the object asks an issuer for a certificate. */
export type CertificateRequest = "solving" | "requested";

/** What the cluster's objects say about a Gslb's probes. */
export interface ProbeFacts {
  /** The addresses that kube-proxy handles on the node. */
  readonly inCluster: ReadonlySet<string>;
  readonly certificate: (host: string) => CertificateRequest | undefined;
}

export function planCheck(
  check: HealthCheck,
  facts: {
    readonly host: string;
    readonly exposed: FamilyTargets;
    readonly history: HealthHistory;
    readonly verdicts: CheckVerdicts | undefined;
    readonly probes: ProbeFacts | undefined;
  },
): HostCheck {
  const { host, exposed, history, probes, verdicts = (): CheckVerdict => ({ state: "disabled" }) } = facts;
  // Otherwise a load balancer that changes its addresses would bring a broken cluster back each time.
  const initial: CheckVerdict = history.isFailingEverywhere
    ? { state: "failing", cause: "not passed yet" }
    : { state: "unknown" };
  const addresses = [...exposed.A, ...exposed.AAAA].map((address): CheckedAddress => ({
    address,
    ...(verdicts(host, address, check) ?? history.failures.get(address) ?? initial),
    ...(probes?.inCluster.has(address) === true && { staysInCluster: true }),
  }));
  const settings = checkOfHost(check, host);
  if (check.http?.verifyCertificate !== true) return { settings, addresses };
  if (history.hadCertificate || addresses.some(hasVerifiedCertificate))
    return { settings, addresses, hadCertificate: true };
  const certificateRequest = probes?.certificate(host);
  if (certificateRequest === undefined) return { settings, addresses };
  const untilCertificate = (checked: CheckedAddress): CheckedAddress => {
    const { cause: _cause, ...rest } = checked;
    return isExcused(checked, certificateRequest)
      ? { ...rest, state: "unknown", awaitsCertificate: true }
      : checked;
  };
  return { settings, addresses: addresses.map(untilCertificate), certificateRequest };
}

export function hasVerifiedCertificate({ state, cause }: CheckVerdict): boolean {
  return (
    state === "passing" ||
    cause === "unexpected status code" ||
    cause === "unexpected body" ||
    cause === "not serving"
  );
}

/** A withdrawn address cannot answer the challenge for its first certificate. Some proxies refuse TLS until they have one. */
export function isExcused({ state, cause }: CheckVerdict, request: CertificateRequest | undefined): boolean {
  return (
    state === "failing" &&
    (request === "solving" || (request === "requested" && cause === "certificate not accepted"))
  );
}

/** The addresses that fail this cluster's own probes. */
export function failingAddresses(check: HostCheck | undefined): readonly CheckedAddress[] {
  return check?.addresses.filter(({ state }) => state === "failing") ?? [];
}

/** Removes the addresses that this cluster's probes or the outside observers have withdrawn. */
export function withoutFailing(targets: FamilyTargets, check: HostCheck | undefined): FamilyTargets {
  const failing = check?.addresses.filter(
    ({ state, outside }) => state === "failing" || outside?.isWithdrawn === true,
  );
  return withoutAddresses(targets, failing?.map(({ address }) => address) ?? []);
}

/**
 * Whether every probed address fails. Unprobed ones usually belong to the same load balancer, and most clients have no
 * IPv6, so neither keeps the cluster in use.
 */
export function failsEverywhere({ addresses }: HostCheck): boolean {
  const probed = decisiveAddresses(addresses).filter(({ state }) => state !== "notAllowed");
  return probed.length > 0 && probed.every(({ state }) => state === "failing");
}

/** The IPv4 addresses, or all if there are none. */
export function decisiveAddresses(addresses: readonly CheckedAddress[]): readonly CheckedAddress[] {
  const ipv4 = addresses.filter(({ address }) => familyOf(address) === "A");
  return ipv4.length > 0 ? ipv4 : addresses;
}
