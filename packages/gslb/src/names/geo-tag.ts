/** Whether a text can name a cluster in an annotation or a drain. */
export function isGeoTag(text: string): boolean {
  return /^[a-zA-Z\-\d]{1,63}$/.test(text);
}

/** Geo tags that differ only in case name one cluster. */
export function isSameTag(a: string, b: string): boolean {
  return a.toLowerCase() === b.toLowerCase();
}
