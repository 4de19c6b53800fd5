/** A kubeconfig context whose geo tag is unknown. */
export interface UnnamedContext {
  readonly name: string;
  /** Whether it could be read and showed no operator. It may then be an unrelated cluster. */
  readonly isReadable: boolean;
}

/**
 * Guesses which unread peer each context leads to. A context matches the only geo tag in its name, unless another
 * context has that tag too. If that leaves one unreadable context and one peer, those match.
 *
 * @returns geo tags by context name
 */
export function matchContexts(
  contexts: readonly UnnamedContext[],
  geoTags: { readonly unread: readonly string[]; readonly read: readonly string[] },
): ReadonlyMap<string, string> {
  const { unread, read } = geoTags;
  const all = contexts.map((context) => ({ ...context, tags: tagsIn(context.name, [...unread, ...read]) }));
  const matches = new Map<string, string>();
  for (const geoTag of unread) {
    const named = all.filter(({ tags }) => tags.length === 1 && tags[0] === geoTag);
    if (named.length === 1) matches.set(named[0]!.name, geoTag);
  }
  const [context, ...otherContexts] = all.filter(({ name }) => !matches.has(name));
  const [peer, ...otherPeers] = unread.filter((geoTag) => ![...matches.values()].includes(geoTag));
  if (context === undefined || peer === undefined || otherContexts.length + otherPeers.length > 0)
    return matches;
  const namesAnother = context.tags.length > 0 && !context.tags.includes(peer);
  return context.isReadable || namesAnother ? matches : matches.set(context.name, peer);
}

/** The geo tags that are whole words of a name. `prod-eu-west` has `eu-west`, and not also `eu`. */
function tagsIn(name: string, geoTags: readonly string[]): readonly string[] {
  const words = (text: string): string => `-${text.toLowerCase().replaceAll(/[^a-z0-9]+/g, "-")}-`;
  const has = (text: string, geoTag: string): boolean => words(text).includes(words(geoTag));
  // In an EKS ARN, the cluster's name comes last and says more than the region.
  const inLastPart = geoTags.filter((geoTag) => has(name.slice(name.lastIndexOf("/") + 1), geoTag));
  const found = inLastPart.length > 0 ? inLastPart : geoTags.filter((geoTag) => has(name, geoTag));
  return found.filter((geoTag) => !found.some((other) => other.length > geoTag.length && has(other, geoTag)));
}
