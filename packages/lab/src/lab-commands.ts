import { labLimits } from "./lab-state.ts";

/** A command from the page to the lab: the body of `POST /lab/commands`. */
export type LabCommand =
  /** The name defaults to `web-N`, where N is one more than the highest number in the truth or any copy. */
  | { readonly do: "create"; readonly name?: string }
  | { readonly do: "change" | "delete"; readonly name: string }
  /**
   * `break` (default) closes connections and blocks new ones. `silence` keeps the connection but holds all data back.
   */
  | { readonly do: "cut"; readonly copy: string; readonly how?: "break" | "silence" }
  | { readonly do: "connect"; readonly copy: string }
  /** Compacts the history, keeping the newest `keep` records (default 0). */
  | { readonly do: "compact"; readonly keep?: number }
  | { readonly do: "setHistory"; readonly records: number }
  | { readonly do: "addCopy" }
  | { readonly do: "removeCopy"; readonly copy: string }
  /** Lists the copy's Pods `times` times (default 100). */
  | { readonly do: "readCopy"; readonly copy: string; readonly times?: number }
  /** Updates a Pod based on this copy's version of it. The API server returns 409 if that version is stale. */
  | { readonly do: "staleWrite"; readonly copy: string; readonly name: string }
  /**
   * Breaks the connection while the next event is in flight, which is how networks lose events. With `silently`, the
   * event is dropped from the stream without any error, which only a faulty proxy can do.
   */
  | { readonly do: "loseEvent"; readonly copy: string; readonly silently?: boolean }
  | { readonly do: "doubleEvent"; readonly copy: string }
  /** Delays the next event, and those after it, by `ms` (default 5,000). */
  | { readonly do: "delayEvent"; readonly copy: string; readonly ms?: number }
  /** Starts the small controller, or changes the copy that it reads and its desired number of Pods (default 3). */
  | { readonly do: "startController"; readonly copy: string; readonly desired?: number }
  | { readonly do: "stopController" }
  /** Restores the initial state: two Pods, one copy, a history of four records, no controller and an empty log. */
  | { readonly do: "reset" };

/** The name of a command. */
export type LabCommandName = LabCommand["do"];

/** Why a command was refused. */
export interface LabRefusal {
  readonly code: LabRefusalCode;
  /** The field, name or limit that caused the refusal. */
  readonly about: string;
}

/** Machine-readable refusal codes. `LabRefusal.about` names the cause. */
export type LabRefusalCode =
  /** The body is not JSON, the command is unknown, or the field named in `about` is missing or invalid. */
  | "BadCommand"
  | "NoSuchCopy"
  | "NoSuchPod"
  /** One of `labLimits` is reached. */
  | "TooMany"
  /** A request to the API server failed, or too many commands are queued (`busy`). */
  | "Unavailable";

/** The response to a command: status 200 with `counter`, or 400, 404, 409 or 503 with `refusal`. */
export type LabCommandAnswer = { readonly counter: number } | { readonly refusal: LabRefusal };

/** Validates a parsed JSON value as a command. Unknown fields are refused, so that typos do not go unnoticed. */
export function parseLabCommand(
  value: unknown,
): { readonly command: LabCommand } | { readonly refusal: LabRefusal } {
  if (typeof value !== "object" || value === null || Array.isArray(value)) return bad("do");
  const fields = value as Readonly<Record<string, unknown>>;
  const name = fields["do"];
  if (typeof name !== "string" || !Object.hasOwn(rules, name)) return bad("do");
  const rule: Readonly<Record<string, FieldRule>> = rules[name as LabCommandName];
  for (const field of Object.keys(fields)) {
    if (field !== "do" && !Object.hasOwn(rule, field)) return bad(field);
  }
  for (const [field, { fits, optional }] of Object.entries(rule)) {
    const given = fields[field];
    if (given === undefined ? optional !== true : !fits(given)) return bad(field);
  }
  // Every field was checked against the rule of this command.
  return { command: fields as LabCommand };
}

interface FieldRule {
  readonly fits: (value: unknown) => boolean;
  readonly optional?: true;
}

const bad = (about: string): { readonly refusal: LabRefusal } => ({ refusal: { code: "BadCommand", about } });

const wholeNumber =
  (min: number, max: number) =>
  (value: unknown): boolean =>
    Number.isSafeInteger(value) && (value as number) >= min && (value as number) <= max;

/** A DNS label, as used for the names of Pods and copies. */
const label: FieldRule = {
  fits: (value) =>
    typeof value === "string" && value.length <= 40 && /^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/.test(value),
};
const optional = (rule: FieldRule): FieldRule => ({ ...rule, optional: true });

const rules: Readonly<Record<LabCommandName, Readonly<Record<string, FieldRule>>>> = {
  create: { name: optional(label) },
  change: { name: label },
  delete: { name: label },
  cut: { copy: label, how: optional({ fits: (value) => value === "break" || value === "silence" }) },
  connect: { copy: label },
  compact: { keep: optional({ fits: wholeNumber(0, labLimits.historyMax) }) },
  setHistory: { records: { fits: wholeNumber(1, labLimits.historyMax) } },
  addCopy: {},
  removeCopy: { copy: label },
  readCopy: { copy: label, times: optional({ fits: wholeNumber(1, labLimits.reads) }) },
  staleWrite: { copy: label, name: label },
  loseEvent: { copy: label, silently: optional({ fits: (value) => typeof value === "boolean" }) },
  doubleEvent: { copy: label },
  delayEvent: { copy: label, ms: optional({ fits: wholeNumber(1, labLimits.delayMs) }) },
  startController: { copy: label, desired: optional({ fits: wholeNumber(0, labLimits.desired) }) },
  stopController: {},
  reset: {},
};
