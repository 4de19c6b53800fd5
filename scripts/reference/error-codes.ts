import { readdirSync } from "node:fs";
import { blocks, code, table } from "./markdown.ts";
import { root, sourcesOf } from "./repository.ts";

interface ErrorCodeType {
  readonly packageName: string;
  readonly type: string;
  readonly codes: readonly { readonly name: string; readonly meaning: string }[];
}

const member = String.raw`\s*(?:/\*\*((?:(?!\*/)[^])*)\*/)?\s*\|?\s*"(\w+)"`;
const union = new RegExp(String.raw`export type (\w*ErrorCode) =((?:${member})+)`, "g");

/** Reads each `export type …ErrorCode` union, with the doc comment above each member. */
export function errorCodeTypes(): readonly ErrorCodeType[] {
  return readdirSync(`${root}packages`)
    .toSorted()
    .flatMap((packageName) =>
      [...sourcesOf(packageName).matchAll(union)].map(([, type = "", members = ""]) => ({
        packageName,
        type,
        codes: [...members.matchAll(new RegExp(member, "g"))].map(([, comment = "", name = ""]) => ({
          name,
          meaning: comment.replaceAll(/\s*\n\s*\*?\s*/g, " ").trim(),
        })),
      })),
    );
}

export function errorCodesPage(): string {
  return blocks(
    "# Error codes",
    `These errors of Meridian's [libraries](../libraries.md) have a \`code\` property. Match on the code, because the message
may change. For problems with a Gslb or a ZoneDelegation, see [conditions and events](conditions.md).`,
    ...errorCodeTypes().flatMap(({ packageName, type, codes }) => [
      `## ${type.replace(/Code$/, "")}`,
      `From ${code(packageName === "meridian" ? "meridian" : `meridian/${packageName}`)}.`,
      table(
        ["Code", "Meaning"],
        codes.map(({ name, meaning }) => [code(name), meaning]),
      ),
    ]),
  );
}
