import { isMap, parse, parseDocument, stringify, type Node, type Pair, type Scalar } from "yaml";
import { blocks, code, codeList, plain, table } from "./markdown.ts";
import { read } from "./repository.ts";

type Entry = Pair<Scalar<string>, Node>;

const source = read("deploy/chart/values.yaml");

/** The comment lines directly above a key, as one paragraph. */
function commentOf({ key }: Entry): string {
  const above = source.slice(0, key.range![0]).split("\n").slice(0, -1);
  const comment = above.slice(above.findLastIndex((line) => !/^ *#/.test(line)) + 1);
  return plain(comment.map((line) => line.replace(/^ *# ?/, "")).join(" "));
}

function childrenOf({ value }: Entry): readonly Entry[] {
  return isMap(value) ? (value.items as Entry[]) : [];
}

/** A key with a comment is one row. A key without one is a group of the keys below it. */
function rowsOf(prefix: string, entry: Entry): string[][] {
  const path = `${prefix}.${entry.key.value}`;
  const comment = commentOf(entry);
  if (comment !== "") {
    const fallback = stringify(entry.value!.toJSON(), { collectionStyle: "flow", lineWidth: 0 });
    return [[code(path), code(fallback.trim()), comment]];
  }
  if (childrenOf(entry).length === 0) throw new Error(`deploy/chart/values.yaml: ${path} needs a comment`);
  return childrenOf(entry).flatMap((child) => rowsOf(path, child));
}

function section(entry: Entry): string {
  const name = entry.key.value;
  const supported = parse(read("deploy/chart/files/supported-values.yaml")) as Record<string, string[]>;
  const children = childrenOf(entry);
  const unlisted = (supported[`${name}.`] ?? []).filter(
    (key) => !children.some((child) => child.key.value === key),
  );
  return blocks(
    `## ${name}`,
    commentOf(entry),
    table(
      ["Value", "Default", "Description"],
      children.flatMap((child) => rowsOf(name, child)),
    ),
    unlisted.length === 0 ? "" : `This section also accepts ${codeList(unlisted)}, as in k8gb's chart.`,
  );
}

export function chartValuesPage(): string {
  const { contents } = parseDocument(source);
  return blocks(
    "# Chart values",
    `The values of the Helm chart in \`deploy/chart\`; [Install](../install.md) has a complete example. Every section except
\`meridian\` uses the keys of k8gb's chart. The chart lists the k8gb keys that it ignores in Helm's notes, and in the
Deployment's annotation \`meridian/ignored-values\`.`,
    ...(isMap(contents) ? (contents.items as Entry[]) : []).map(section),
  );
}
