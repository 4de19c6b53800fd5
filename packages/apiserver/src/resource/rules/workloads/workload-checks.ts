/** Checks that the validation of Pods and their controllers shares. */
import type { Field } from "../field.ts";

/** Checks that each of the named numbers, if set, is not negative. */
export function checkNonNegative(parent: Field, names: readonly string[]): void {
  for (const name of names) parent.at(name).atLeast(0);
}

/** Checks that the field has one of the supported values, and reports it as required if it is empty. */
export function requireOneOf(field: Field, supported: readonly string[]): void {
  field.require(`must be one of ${supported.join(", ")}`)?.oneOf(supported);
}

/** Checks that at most one of a union's members is set. Returns the name of the first that is. */
export function chosenMember(union: Field, members: readonly string[], what: string): string | undefined {
  const [chosen, ...others] = members.filter((member) => union.at(member).isSet);
  for (const other of others) union.at(other).forbidden(`may not specify more than 1 ${what}`);
  return chosen;
}

/** Checks a path that must stay inside a volume. */
export function checkRelativePath(path: Field): void {
  if (path.text.startsWith("/")) path.invalid("must be a relative path");
  checkNoParentSegment(path);
}

export function checkNoParentSegment(path: Field): void {
  if (path.text.split("/").includes("..")) path.invalid("must not contain '..'");
}

/** Checks a number of Pods that is given as an integer or a percentage. */
export function checkCountOrPercent(amount: Field, percentMax = 100): void {
  if (typeof amount.value !== "string") amount.atLeast(0);
  else if (!/^\d+%$/.test(amount.text)) amount.invalid("must be an integer, or a percentage such as '25%'");
  else if (Number.parseInt(amount.text) > percentMax)
    amount.invalid(`must not be greater than ${percentMax}%`);
}

/** Returns the paths of the fields that an update changes, other than the mutable ones, which may be dotted paths. */
export function changedExcept(object: Field, mutable: readonly string[]): readonly string[] {
  return object.changedKeys.flatMap((name) => {
    const field = object.item(name).reportedAt(`${object.path}.${name}`);
    if (mutable.includes(name)) return [];
    const inner = mutable
      .filter((path) => path.startsWith(`${name}.`))
      .map((path) => path.slice(name.length + 1));
    return inner.length > 0 ? changedExcept(field, inner) : [field.path];
  });
}

/** Like `changedExcept`, given the mutable fields of a Pod spec and those of each regular or init container. */
export function changedInPodSpec(
  spec: Field,
  mutable: { readonly pod: readonly string[]; readonly container: readonly string[] },
): readonly string[] {
  const lists = ["containers", "initContainers"];
  const inContainers = lists
    .map((name) => spec.at(name))
    .flatMap((list) =>
      list.items.length === list.old.items.length
        ? list.items.flatMap((container) => changedExcept(container, mutable.container))
        : [list.path],
    );
  return [...inContainers, ...changedExcept(spec, [...lists, ...mutable.pod])];
}
