/** TXT data in presentation form: `"v=1" "strategy=failover"`. The strings must need no escapes. */
export function txtData(strings: readonly string[]): string {
  return strings.map((text) => `"${text}"`).join(" ");
}

/** The strings of TXT data in presentation form. Those with escapes are skipped. */
export function stringsOf(data: string): readonly string[] {
  return data.match(/"[^"\\]*"/g)?.map((quoted) => quoted.slice(1, -1)) ?? [];
}

/** The values of all `key=value` strings with this key. */
export function valuesOf(strings: readonly string[], key: string): readonly string[] {
  const prefix = `${key}=`;
  return strings.filter((text) => text.startsWith(prefix)).map((text) => text.slice(prefix.length));
}
