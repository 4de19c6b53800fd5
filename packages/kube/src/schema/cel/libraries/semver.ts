import { type CelLibrary, compare, quoteExcerpt } from "./library.ts";

/** A semantic version. Build metadata is dropped, because it affects neither equality nor order. */
class Semver {
  readonly core: readonly bigint[];
  readonly prerelease: readonly (bigint | string)[];
  constructor(core: readonly bigint[], prerelease: readonly (bigint | string)[]) {
    this.core = core;
    this.prerelease = prerelease;
  }
}

/** Kubernetes' semver library. With `true` as the second argument, `v1.02` is read as `1.2.0`. */
export const semverLibrary: CelLibrary = {
  types: { Semver },
  functions: {
    "isSemver(string): bool": isSemver,
    "isSemver(string, bool): bool": isSemver,
    "semver(string): Semver": semverOf,
    "semver(string, bool): Semver": semverOf,
    "Semver.major(): int": ({ core }: Semver) => core[0],
    "Semver.minor(): int": ({ core }: Semver) => core[1],
    "Semver.patch(): int": ({ core }: Semver) => core[2],
    "Semver.compareTo(Semver): int": precedence,
    "Semver.isGreaterThan(Semver): bool": (a: Semver, b: Semver) => precedence(a, b) > 0n,
    "Semver.isLessThan(Semver): bool": (a: Semver, b: Semver) => precedence(a, b) < 0n,
  },
};

function isSemver(text: string, normalize: boolean = false): boolean {
  return parseSemver(text, normalize) !== undefined;
}

function semverOf(text: string, normalize: boolean = false): Semver {
  const version = parseSemver(text, normalize);
  if (version === undefined) throw new Error(`invalid semantic version ${quoteExcerpt(text)}`);
  return version;
}

function parseSemver(text: string, normalize: boolean): Semver | undefined {
  const match = /^(v?)([\d.]+)(?:-([-.\dA-Za-z]+))?(?:\+([-.\dA-Za-z]+))?$/.exec(text);
  if (match === null) return undefined;
  const [, prefix, numbers = "", prereleaseText, build] = match;
  let core = numbers.split(".");
  if (normalize) {
    core = core.map((part) => part.replace(/^0+(?=\d)/, ""));
    if (prereleaseText === undefined && build === undefined) while (core.length < 3) core.push("0");
  } else if (prefix !== "") return undefined;
  const prerelease = prereleaseText?.split(".") ?? [];
  const isMalformed = (part: string): boolean => /^(?:|0\d+|\d{21,})$/.test(part);
  if (core.length !== 3 || [...core, ...prerelease].some(isMalformed) || build?.split(".").includes("")) {
    return undefined;
  }
  return new Semver(
    core.map(BigInt),
    prerelease.map((part) => (/^\d+$/.test(part) ? BigInt(part) : part)),
  );
}

/** Compares versions as in Semantic Versioning 2.0.0, section 11. */
function precedence(a: Semver, b: Semver): bigint {
  const isRelease = ({ prerelease }: Semver): boolean => prerelease.length === 0;
  return (
    compareIdentifiers(a.core, b.core) ||
    compare(isRelease(a), isRelease(b)) ||
    compareIdentifiers(a.prerelease, b.prerelease)
  );
}

function compareIdentifiers(a: Semver["prerelease"], b: Semver["prerelease"]): bigint {
  for (let at = 0; at < Math.min(a.length, b.length); at++) {
    // Numbers come before strings, as "bigint" sorts before "string".
    const order = compare(typeof a[at], typeof b[at]) || compare(a[at], b[at]);
    if (order !== 0n) return order;
  }
  return compare(a.length, b.length);
}
