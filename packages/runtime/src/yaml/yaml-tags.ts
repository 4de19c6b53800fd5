import type { Tags } from "yaml";

/** Longer than any number that fits 64 bits, in any base. */
const integerLengthMax = 400;

/** Changes the tags that take quadratic time. An `!!omap` is read as a plain list, and a very long integer as a string. */
export function linearTimeTags(tags: Tags): Tags {
  return tags.flatMap((tag): Tags => {
    if (typeof tag === "string") return [tag];
    if (tag.tag === "tag:yaml.org,2002:omap") return [];
    if (tag.tag !== "tag:yaml.org,2002:int" || tag.collection !== undefined) return [tag];
    const resolve: typeof tag.resolve = (text, ...rest) =>
      text.length > integerLengthMax ? text : tag.resolve(text, ...rest);
    return [{ ...tag, resolve }];
  });
}
