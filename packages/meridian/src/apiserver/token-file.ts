import type { TokenIdentity } from "@meridian/apiserver";
import { splitList } from "@meridian/runtime";
import { readTextIfPresent } from "../data-folder/private-file.ts";
import { MeridianError } from "../meridian-error.ts";

export const mastersGroup = "system:masters";

const tokenPattern = /^[\x21-\x7e]+$/;
/**
 * Distinguishes a CSV row from a single token that contains punctuation. A row saved with semicolons matches too, so
 * that it is reported instead of being accepted as a token.
 */
const rowPattern = /^[^,]*(,"?[\w:.@/+-]*"?){2}(,|$)|^[^;]+(;[\w:.@/+-]*){2};("|system:)/;
/** Each field takes far more memory than its text. */
const lineLengthMax = 65_536;
const tokensMax = 100_000;
const csvForm = 'token,user,uid,"group1,group2"';

/** The identity of a token that is given without a user. */
export function administrator(token: string): TokenIdentity {
  return { token, username: "admin", groups: [mastersGroup] };
}

/** Reads the file of `--token-file`. @throws MeridianError `BadFile` */
export async function readTokenFile(path: string): Promise<readonly TokenIdentity[]> {
  const text = await readTextIfPresent(path);
  if (text === undefined) throw new MeridianError("BadFile", `${path}: no such file; check --token-file`);
  return parseTokenFile(text, path);
}

/**
 * Parses one administrator token, or the CSV of kube-apiserver's `--token-auth-file`.
 *
 * @throws MeridianError `BadFile`, with the line and without its content
 */
export function parseTokenFile(text: string, path: string): readonly TokenIdentity[] {
  const whole = text.trim();
  if (tokenPattern.test(whole) && !rowPattern.test(whole)) return [administrator(whole)];
  const identities = new Map<string, TokenIdentity>();
  let lineNumber = 0;
  // Splitting would hold all lines in memory at once.
  for (const [line] of text.matchAll(/(?<=^|\n)[^\n]*/g)) {
    lineNumber++;
    // Spreadsheets save an empty row as commas.
    if (/^[\s,]*$|^\s*#/.test(line)) continue;
    const invalid = (cause: string): Error => new MeridianError("BadFile", `${path}:${lineNumber}: ${cause}`);
    if (line.length > lineLengthMax)
      throw invalid(`the line exceeds the limit of ${lineLengthMax} characters; shorten it`);
    const fields = csvFields(line);
    if (fields === undefined) throw invalid(`misplaced quote; write lines of the form ${csvForm}`);
    const [token = "", username = "", , groups = "", ...extra] = fields;
    if (fields.length < 3)
      throw invalid(`expected a file with a single token, or lines of the form ${csvForm}`);
    // Otherwise the word "token" would be a valid credential.
    if (token.toLowerCase() === "token") throw invalid("this is a header row; remove it");
    if (!tokenPattern.test(token)) throw invalid("the token must be printable ASCII without spaces");
    if (username === "") throw invalid("the user name is empty");
    if (extra.some((field) => field !== ""))
      throw invalid(`put several groups in one pair of quotes: ${csvForm}`);
    if (identities.has(token)) throw invalid("duplicate token; keep one line");
    if (identities.size === tokensMax)
      throw invalid(`the file exceeds the limit of ${tokensMax} tokens; list fewer`);
    identities.set(token, { token, username, groups: splitList(groups) });
  }
  if (identities.size > 0) return [...identities.values()];
  throw new MeridianError(
    "BadFile",
    `${path} contains no token; write one token, or lines of the form ${csvForm}`,
  );
}

/** The trimmed fields of one RFC 4180 line, or `undefined` if its quotes are malformed. */
function csvFields(line: string): readonly string[] | undefined {
  const matches = [...`${line},`.matchAll(/(?:\s*"((?:[^"]|"")*)"\s*|([^",]*)),/gy)];
  if (matches.reduce((length, [match]) => length + match.length, 0) <= line.length) return undefined;
  return matches.map(([, quoted, plain = ""]) => (quoted?.replaceAll('""', '"') ?? plain).trim());
}
