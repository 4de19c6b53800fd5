import { invalidValue, required } from "./field-error.ts";
import type { CustomResourceNames } from "./kinds/custom-resource-definition.ts";
import { validateDns1035Label } from "./names.ts";
import type { StatusCause } from "./status.ts";

/** Validates the syntax of a CRD's names. Conflicts with other CRDs are detected by the server. */
export function validateCustomResourceNames(names: CustomResourceNames, path: string): StatusCause[] {
  const causes: StatusCause[] = [];
  const label = (field: string, text: string): void => {
    const errors = validateDns1035Label(text);
    if (errors.length > 0) causes.push(invalidValue(`${path}.${field}`, text, errors.join(",")));
  };
  const kind = (field: string, text: string): void => {
    const errors = validateDns1035Label(text.toLowerCase());
    if (errors.length === 0) return;
    const detail = `may have mixed case, but should otherwise match: ${errors.join(",")}`;
    causes.push(invalidValue(`${path}.${field}`, text, detail));
  };
  const checks = { plural: label, singular: label, kind, listKind: kind } as const;
  for (const [field, check] of Object.entries(checks)) {
    const text = names[field as keyof typeof checks] ?? "";
    if (text === "") causes.push(required(`${path}.${field}`));
    else check(field, text);
  }
  names.shortNames?.forEach((name, index) => label(`shortNames[${index}]`, name));
  names.categories?.forEach((name, index) => label(`categories[${index}]`, name));
  if (names.kind !== "" && names.kind === names.listKind) {
    causes.push(invalidValue(`${path}.listKind`, names.listKind, "kind and listKind may not be the same"));
  }
  return causes;
}
