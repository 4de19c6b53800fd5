import { readHealthCheck, type HealthCheck } from "../decide/health/health-check-settings.ts";
import { AnnotationReader } from "../policy/annotation-reader.ts";

/** Annotations by the part after `meridian/health-check-`. `protocol` stands for `meridian/health-check` itself. */
export type CheckSample = Readonly<Record<string, string>>;

export function checkAnnotations(sample: CheckSample): Record<string, string> {
  const nameOf = (key: string): string => `meridian/health-check${key === "protocol" ? "" : `-${key}`}`;
  return Object.fromEntries(Object.entries(sample).map(([key, value]) => [nameOf(key), value]));
}

/** An HTTP check, unless the sample names another protocol. */
export function checkOf(sample: CheckSample = {}): HealthCheck {
  return readHealthCheck(new AnnotationReader(checkAnnotations({ protocol: "http", ...sample })))!;
}
