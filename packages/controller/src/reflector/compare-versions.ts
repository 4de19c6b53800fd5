/**
 * Compares two resource versions of one collection. Returns `undefined` if they are not comparable.
 *
 * Since Kubernetes 1.35 (KEP-5504), clients may compare a resource's versions as decimal integers of any length.
 * Servers with other version formats still work, but without the ordering check.
 */
export function compareVersions(a: string, b: string): number | undefined {
  if (a === b) return 0;
  if (!decimal.test(a) || !decimal.test(b)) return undefined;
  if (a.length !== b.length) return a.length - b.length;
  return a < b ? -1 : 1;
}

const decimal = /^[1-9][0-9]{0,63}$/;
