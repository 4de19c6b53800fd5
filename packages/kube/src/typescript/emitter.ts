import type { ResourceType } from "../group-version.ts";
import type { Json } from "../json.ts";

// Builds TypeScript source text, for the built-in kinds and for CRDs. The build compiles this file before the types of
// the built-in kinds exist, so it must not import them.

/** A property of an object type. `type` is source text. */
export interface Property {
  readonly name: string;
  readonly type: string;
  readonly required: boolean;
  readonly description?: string | undefined;
}

/** The members of a `ResourceType`. */
export type ResourceNames = Omit<ResourceType, "~objects">;

/** An object type. If `others` is given, any other property is allowed and has that type. */
export function objectType(properties: readonly Property[], others?: string): string {
  const members = properties.map(({ name, type, required, description }) => {
    const key = /^[A-Za-z_$][\w$]*$/.test(name) ? name : JSON.stringify(name);
    // An object without its own `constructor` or `toString` inherits one, and would otherwise not be assignable.
    const inherited = !required && Object.hasOwn(Object.prototype, name) ? " | Function" : "";
    return `${docComment(description)}readonly ${key}${required ? "" : "?"}: ${type}${inherited};`;
  });
  if (members.length === 0) return `{ readonly [key: string]: ${others ?? "never"} }`;
  if (others !== undefined) members.push(`readonly [key: string]: ${others};`);
  return `{\n${members.join("\n").replace(/^/gm, "  ")}\n}`;
}

export function listType(item: string): string {
  const needsParentheses = !/^([\w.<>]+|\{[^]*\})$/.test(item);
  return `readonly ${needsParentheses ? `(${item})` : item}[]`;
}

export function literalUnion(values: readonly Json[]): string {
  return [...new Set(values.map((value) => JSON.stringify(value)))].join(" | ");
}

/** An alias and not an interface, because only an alias is assignable to `Record<string, unknown>`. */
export function typeDeclaration(name: string, type: string, description: string | undefined): string {
  return `${docComment(description)}export type ${name} = ${type};`;
}

/** The type of a kind. `properties` excludes those of `KubeObject`. */
export function kindDeclaration(
  name: string,
  members: { readonly properties: readonly Property[]; readonly others?: string | undefined },
  description: string,
): string {
  const { properties, others } = members;
  const body = properties.length === 0 && others === undefined ? "{}" : objectType(properties, others);
  return `${docComment(description)}export interface ${name} extends kube.KubeObject ${body}`;
}

/** The constant for a kind's type: `deploymentType` for `Deployment`, and `csiDriverType` for `CSIDriver`. */
export function constantName(typeName: string): string {
  return `${typeName.replace(/^[A-Z]+(?![a-z])|^[A-Z]/, (start) => start.toLowerCase())}Type`;
}

export function resourceTypeDeclaration(typeName: string, resource: ResourceNames): string {
  const { group, version, plural, kind, namespaced } = resource;
  return [
    `${docComment(`The resource \`${plural}\` (${group === "" ? "" : `${group}/`}${version}).`)}` +
      `export const ${constantName(typeName)}: kube.ResourceType<${typeName}> = {`,
    ...Object.entries({ group, version, plural, kind, namespaced }).map(
      ([name, value]) => `  ${name}: ${JSON.stringify(value)},`,
    ),
    "};",
  ].join("\n");
}

/** Turns `cert-manager.io` into `CertManagerIo`. */
export function pascalCase(text: string): string {
  return text.replace(/(?:^|[^A-Za-z0-9]+)(.?)/g, (_, first: string) => first.toUpperCase());
}

/** Escapes whatever would end the comment, act as a tag or a compiler directive, or hide code from a reader. */
function docComment(text: string | undefined): string {
  const lines = (text ?? "")
    .trim()
    .split(/\r\n?|[\n\u2028\u2029]/)
    .map((line) =>
      line
        .replace(/[\p{Cc}\p{Bidi_Control}]/gu, " ")
        .replaceAll("*/", "*\\/")
        .replace(/(?<!\w)@/g, "\\@")
        .trimEnd(),
    );
  if (lines.length === 1) return lines[0] === "" ? "" : `/** ${lines[0]} */\n`;
  return ["/**", ...lines.map((line) => ` * ${line}`.trimEnd()), " */\n"].join("\n");
}
