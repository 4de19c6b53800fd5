import { format, resolveConfig } from "prettier";
import { defaultTags, forTags, parentName, type Tag } from "../fleet/fleet-map.ts";
import { allPartitions, cutLink, isTogether, textOf, type Partition } from "./partitions.ts";
import { documentedByK8gb } from "./k8gb-documents.ts";
import { matrixCases, primary, type MatrixCase } from "./matrix-cases.ts";
import { runMatrix, type Matrix } from "./run-matrix.ts";

type Answers = Readonly<Record<Tag, readonly Tag[] | undefined>>;

type Matrices = Readonly<Record<"meridian" | "held" | "k8gb", Matrix>>;

const summaryPath = "docs/partition-matrix.md";
const tablesPath = "test/simulation/matrix/results.md";
const generatedNote = "`npm run sim -- --matrix` generates this page, and a test fails if it is out of date.";

/** Runs every partition under every strategy. Returns the formatted pages by their path from the repository root. */
export async function matrixPages(): Promise<ReadonlyMap<string, string>> {
  const matrices = {
    meridian: await runMatrix({ kind: "meridian" }),
    held: await runMatrix({ kind: "meridian", splitBrainThresholdSeconds: 86_400 }),
    k8gb: await runMatrix({ kind: "k8gb" }),
  };
  const tables = [legend, ...matrixCases.map((of, index) => section(of, { index, ...matrices }))];
  const options = { ...(await resolveConfig(summaryPath)), parser: "markdown" };
  return new Map([
    [summaryPath, await format(summary(matrices), options)],
    [tablesPath, await format(tables.join("\n\n"), options)],
  ]);
}

/** The partitions that the summary shows. */
const examples: readonly (readonly [label: string, partition: string])[] = [
  ["No partition", "none"],
  ["The primary is isolated", "eu / us za parent"],
  ["`us` is isolated", "eu za parent / us"],
  ["The parent is isolated", "eu us za / parent"],
  ["Only the link between `eu` and `us` is cut", textOf(cutLink)],
];

function summary(matrices: Matrices): string {
  const columns = [matrices.meridian, matrices.held, matrices.k8gb];
  const header = (first: string): string[] => [
    `| ${first} | Meridian | Meridian within the threshold | k8gb model |`,
    "| --- | --- | --- | --- |",
  ];
  const failover = matrixCases.findIndex((of) => of.strategy.type === "failover" && of.isPrimaryHealthy);
  const exampleRows = examples.map(([label, partition]) => {
    const row = allPartitions().findIndex((each) => textOf(each) === partition);
    return `| ${label} | ${columns.map((matrix) => matrix[row]![failover]!.us.join(", ")).join(" | ")} |`;
  });
  const countRow = (label: string, key: keyof ReturnType<typeof countsOf>): string =>
    `| ${label} | ${columns.map((matrix) => countsOf(matrix)[key]).join(" | ")} |`;
  return [
    "# Answers during a network partition",
    "",
    `The simulator splits three clusters (\`eu\`, \`us\`, \`za\`) and the parent DNS server in all ${allPartitions().length - 1} possible ways, and also`,
    `cuts a single link. It does so under every strategy, with \`${primary}\` healthy or unhealthy. Health does not change during`,
    "a partition. Meridian's clusters share the peer key and send heartbeats. The k8gb column is a model of k8gb v0.21, not the",
    "real program.",
    "",
    `For a failover host whose primary \`${primary}\` is healthy, \`us\` answers with the addresses of these clusters:`,
    "",
    ...header("Partition"),
    ...exampleRows,
    "",
    `Of all ${allPartitions().length * matrixCases.length * defaultTags.length} answers, this many are:`,
    "",
    ...header("Answer"),
    countRow("A secondary, although the primary is healthy", "premature"),
    countRow("Empty", "empty"),
    countRow("Different from another cluster's", "apart"),
    "",
    "- By default, Meridian drops an unreachable peer's addresses, as k8gb does, even if that peer is still serving.",
    "- Within `splitBrainThresholdSeconds`, it keeps them. The cost is that a dead cluster stays in the answers for that long.",
    "- One cut link changes no answer, because the third cluster relays the views. This needs the peer key in all three.",
    "- If only the parent is unreachable, Meridian queries its peers at their last known addresses. k8gb loses them.",
    "",
    `The [full tables](../${tablesPath}) list every answer.`,
    generatedNote,
  ].join("\n");
}

const legend = [
  "# Partition matrix: full tables",
  "",
  `These are the results behind the [summary](../../../${summaryPath}). \`${primary}\` is the failover primary; \`us\` and \`za\` are healthy.`,
  generatedNote,
  "",
  "- A partition lists the groups that can still communicate: `eu / us za parent` isolates `eu`. `link eu-us` cuts",
  "  only that link.",
  "- A cell lists the clusters whose addresses are in the answer, for each queried cluster or once if all agree. `-` is an",
  "  empty answer. Parentheses mark a cluster that clients on the parent's side cannot reach.",
  "- **Meridian** has no `splitBrainThresholdSeconds`, or it has expired. **Within the threshold**, it has not expired yet.",
  "- **k8gb model** is the simulator's model of k8gb v0.21. **k8gb docs** is the answer according to k8gb's page on split",
  "  brain, or `?` if that page does not cover the case.",
].join("\n");

function countsOf(matrix: Matrix): { premature: number; empty: number; apart: number } {
  const counts = { premature: 0, empty: 0, apart: 0 };
  for (const row of matrix)
    for (const [index, answers] of row.entries()) {
      const { strategy, isPrimaryHealthy } = matrixCases[index]!;
      const texts = defaultTags.map((tag) => answers[tag].join(" "));
      counts.empty += texts.filter((text) => text === "").length;
      counts.apart += texts.filter((text) => texts.some((other) => other !== text)).length;
      if (strategy.type === "failover" && isPrimaryHealthy)
        counts.premature += texts.filter((text) => text !== "" && text !== primary).length;
    }
  return counts;
}

function section(
  of: MatrixCase,
  at: { readonly index: number; readonly meridian: Matrix; readonly held: Matrix; readonly k8gb: Matrix },
): string {
  const state = of.isPrimaryHealthy ? "healthy" : "unhealthy";
  const rows = allPartitions().map((partition, row) => {
    const cells = [at.meridian, at.held, at.k8gb].map((matrix) => cell(partition, matrix[row]![at.index]!));
    const documented = forTags((tag) =>
      partition === cutLink ? undefined : documentedByK8gb(partition, of, tag),
    );
    return `| ${[textOf(partition), ...cells, cell(partition, documented)].join(" | ")} |`;
  });
  return [
    `## ${of.name}, ${primary} ${state}`,
    ``,
    `| Partition | Meridian | Within the threshold | k8gb model | k8gb docs |`,
    `| --- | --- | --- | --- | --- |`,
    ...rows,
  ].join("\n");
}

function cell(partition: Partition, answers: Answers): string {
  const text = (tag: Tag): string => {
    const answered = answers[tag];
    return answered === undefined ? "?" : answered.length === 0 ? "-" : answered.join(" ");
  };
  const isAlike = defaultTags.every(
    (tag) => text(tag) === text(defaultTags[0]!) && isTogether(partition, tag, parentName),
  );
  if (isAlike) return text(defaultTags[0]!);
  const parts = defaultTags.map((tag) => {
    const part = `${tag}: ${text(tag)}`;
    return isTogether(partition, tag, parentName) ? part : `(${part})`;
  });
  return parts.join(", ");
}
