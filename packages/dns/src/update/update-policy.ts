import { DnsError } from "../dns-error.ts";
import { typeFromText } from "../message/codes.ts";
import { typeAny, typeNs, typeNsec, typeNsec3, typeRrsig, typeSoa } from "../message/type-numbers.ts";
import { equalNames, foldNameText, isAtOrBelow, nameFromText, type Name } from "../name/name.ts";
import { updateClass, type UpdateRecord } from "./update-message.ts";
import type { ZoneDraft } from "./zone-draft.ts";

/** Allows a key to change some names and types in a zone, like BIND's `update-policy`. Anything else is denied. */
export interface UpdateRule {
  /** Name of the TSIG key. */
  readonly key: string;
  /**
   * `self` matches the key's own name. `exact` matches `name`. `subdomain` matches `name` and all names below it, or
   * the whole zone if `name` is absent.
   */
  readonly match: "self" | "exact" | "subdomain";
  readonly name?: string | undefined;
  /** Type mnemonics, or `ANY` for all types. Default: all except SOA, NS, RRSIG, NSEC and NSEC3. */
  readonly types?: readonly string[] | undefined;
}

interface ParsedRule {
  readonly key: string;
  readonly name: Name;
  readonly below: boolean;
  readonly types: ReadonlySet<number> | undefined;
}

const exceptByDefault: ReadonlySet<number> = new Set([typeSoa, typeNs, typeRrsig, typeNsec, typeNsec3]);

export class UpdatePolicy {
  readonly #rules: readonly ParsedRule[];

  /** @throws DnsError `BadName` or `BadRecord` if a rule is invalid */
  constructor(zone: string, rules: readonly UpdateRule[]) {
    this.#rules = rules.map((rule) => parseRule(zone, rule));
  }

  /** Whether any rule names the key. Other keys are refused before prerequisites can reveal zone content. */
  knows(key: string): boolean {
    return this.#rules.some((rule) => rule.key === key);
  }

  /** Whether the key may make all of the updates. Deleting a name requires permission for every type at that name. */
  allows(key: string, updates: readonly UpdateRecord[], draft: ZoneDraft): boolean {
    return updates.every(({ owner, type, class: recordClass }) => {
      if (type !== typeAny || recordClass !== updateClass.any) return this.#allowsOne(key, owner, type);
      // Deleting the apex leaves its SOA and NS records, so they need no permission.
      const kept = draft.isApex(owner) ? [typeSoa, typeNs] : [];
      const types = draft.types(owner).filter((present) => !kept.includes(present));
      if (types.length === 0) return this.#rules.some((rule) => rule.key === key && matchesName(rule, owner));
      return types.every((present) => this.#allowsOne(key, owner, present));
    });
  }

  #allowsOne(key: string, owner: Name, type: number): boolean {
    return this.#rules.some(
      (rule) =>
        rule.key === key &&
        matchesName(rule, owner) &&
        (rule.types === undefined
          ? !exceptByDefault.has(type)
          : rule.types.has(typeAny) || rule.types.has(type)),
    );
  }
}

function matchesName({ name, below }: ParsedRule, owner: Name): boolean {
  return below ? isAtOrBelow(owner, name) : equalNames(owner, name);
}

function parseRule(zone: string, { key, match, name, types }: UpdateRule): ParsedRule {
  if (match === "exact" && name === undefined) {
    throw new DnsError("BadName", `the update rule for key ${key} has match "exact" but no name; add a name`);
  }
  return {
    key: foldNameText(key),
    name: nameFromText(match === "self" ? key : (name ?? zone)),
    below: match === "subdomain",
    types: types === undefined ? undefined : new Set(types.map(typeFromText)),
  };
}
