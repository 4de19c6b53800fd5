/** Lower-cases a name and removes its trailing dot. Unlike `foldNameText`, it accepts invalid names. */
export function canonicalName(name: string): string {
  return name.toLowerCase().replace(/\.$/, "");
}
