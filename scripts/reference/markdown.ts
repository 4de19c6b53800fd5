/** Joins headings, paragraphs and tables. */
export function blocks(...parts: readonly string[]): string {
  return parts.filter((part) => part !== "").join("\n\n");
}

/** A table of Markdown cells. Prettier aligns it later. */
export function table(header: readonly string[], rows: readonly (readonly string[])[]): string {
  return [header, header.map(() => "---"), ...rows]
    .map((cells) => `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`)
    .join("\n");
}

export function code(text: string | undefined): string {
  return text === undefined ? "" : `\`${text}\``;
}

export function codeList(texts: readonly string[]): string {
  return texts.map(code).join(", ");
}

/** Escapes text that was not written as Markdown, and turns paths such as docs/sizing.md into links. */
export function plain(text: string): string {
  return text.replaceAll(/[<*[]/g, "\\$&").replaceAll(/\bdocs\/([\w/-]+\.md)/g, "[$&](../$1)");
}
