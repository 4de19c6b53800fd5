/** How a terminal shows text. */
export interface TextStyle {
  readonly columns: number;
  readonly hasColour: boolean;
}

/** `undefined` unless the stream is a terminal. See https://no-color.org. */
export function textStyleOf(
  stream: { readonly isTTY?: boolean; readonly columns?: number },
  environment: Readonly<Record<string, string | undefined>>,
): TextStyle | undefined {
  if (stream.isTTY !== true) return undefined;
  return {
    columns: stream.columns || Infinity,
    hasColour: !environment["NO_COLOR"] && environment["TERM"] !== "dumb",
  };
}

const [bold, red, green, yellow] = [1, 31, 32, 33];
/** A word in a table's cell. */
const cell = (words: string): RegExp => new RegExp(`(?<=  )(?:${words})(?=  |$)`, "g");
const colours: readonly (readonly [RegExp, number])[] = [
  [/^[A-Z]+(?: {1,}[A-Z]+)+$/g, bold],
  [/^(?:error|meridian):|^ *ERROR\b/g, red],
  [/^warning:|^ *WARNING\b/g, yellow],
  [/no problems|^No problems found/g, green],
  [cell("down|split|failed|duplicate|vanish"), red],
  [cell("degraded|diverted|stale|move"), yellow],
  [cell("ok|reachable|appear"), green],
];

/** Wraps and colours a line that has no control characters. */
export function styled(line: string, { columns, hasColour }: TextStyle): string {
  const colour = (text: string): string =>
    colours.reduce((result, [pattern, code]) => result.replace(pattern, `\u001b[${code}m$&\u001b[0m`), text);
  return wrapped(line, columns)
    .map((each) => (hasColour ? colour(each) : each))
    .join("\n");
}

/** Continues a line below its last column, or indented. A row that leaves too little room for that stays whole. */
function wrapped(line: string, columns: number): readonly string[] {
  if (line.length <= columns) return [line];
  const head = /^.*\S {2,}|^ */.exec(line)![0];
  if (head.length > columns / 2) return [line];
  const indent = " ".repeat(head.trim() === "" ? head.length + 2 : head.length);
  const [first = "", ...words] = line.slice(head.length).split(" ");
  const lines = [head + first];
  for (const word of words) {
    if (lines.at(-1)!.length + 1 + word.length > columns) lines.push(indent + word);
    else lines[lines.length - 1] += ` ${word}`;
  }
  return lines;
}
