import { commandName } from "./help-text.ts";
import type { Command } from "./command.ts";

export const shells = ["bash", "zsh", "fish"] as const;
export type Shell = (typeof shells)[number];

/** A shell command that prints the values of an option, one per line. Other options complete to file names. */
const valueCommands: Readonly<Record<string, string>> = {
  context: "kubectl config get-contexts -o name",
  fleet: 'meridian fleet list | awk \'$1 != "NAME" && $1 != "No" { print $1 }\'',
  output: "printf '%s\\n' text json",
  state: "printf '%s\\n' down split degraded diverted ok",
};

/** The words that can follow these, which are none for the first word. */
function nextWords(commands: readonly Command[], before: readonly string[]): readonly string[] {
  const below = commands.filter(({ words }) => before.every((word, at) => words[at] === word));
  return [
    ...new Set([
      ...below.flatMap(({ words }) => words[before.length] ?? []),
      ...(before[0] === "completion" ? shells : []),
    ]),
  ];
}

export function completionScript(shell: Shell, all: readonly Command[]): string {
  const commands = all.filter(({ internal }) => internal !== true);
  if (shell === "fish") return fishScript(commands);
  return shell === "bash" ? bashScript(commands) : zshScript(commands);
}

/** The body of a function, valid in bash and zsh, that sets `choices` from `line`, `previous` and `current`. Empty means file names. */
function choices(commands: readonly Command[]): string {
  const firstWords = nextWords(commands, []);
  const prefixes = firstWords.filter((word) => nextWords(commands, [word]).length > 0);
  const longestFirst = commands.toSorted((a, b) => b.words.length - a.words.length);
  const patterns = (name: string): string => (name === "output" ? "--output | -o" : `--${name}`);
  return [
    '  case "$previous" in',
    ...Object.entries(valueCommands).map(
      ([name, command]) => `    ${patterns(name)}) choices=$({ ${command}; } 2>/dev/null) ;;`,
    ),
    "    *)",
    '      case "$current" in',
    "        -*)",
    '          case "$line " in',
    ...longestFirst.map(
      (command) =>
        `            "${commandName(command)} "*) choices="${[...command.options.map(({ name }) => `--${name}`), "--help"].join(" ")}" ;;`,
    ),
    '            *) choices="--help --version" ;;',
    "          esac ;;",
    "        *)",
    '          case "$line" in',
    `            "" | help) choices="${firstWords.join(" ")}" ;;`,
    ...prefixes.map((word) => `            ${word}) choices="${nextWords(commands, [word]).join(" ")}" ;;`),
    "          esac ;;",
    "      esac ;;",
    "  esac",
  ].join("\n");
}

function bashScript(commands: readonly Command[]): string {
  return `# bash completion for meridian
_meridian() {
  local IFS=$' \\t\\n' choices="" choice
  local line="\${COMP_WORDS[*]:1:COMP_CWORD-1}" previous="\${COMP_WORDS[COMP_CWORD-1]}" current="\${COMP_WORDS[COMP_CWORD]}"
${choices(commands)}
  # Not compgen -W, which would run a command substitution in the name of a context.
  COMPREPLY=()
  while read -r choice; do
    [[ -n $choice && $choice == "$current"* ]] && COMPREPLY+=("$(printf %q "$choice")")
  done <<< "\${choices// /$'\\n'}"
  return 0
}
complete -o default -F _meridian meridian`;
}

function zshScript(commands: readonly Command[]): string {
  return `#compdef meridian
_meridian() {
  local choices="" line="\${(j: :)words[2,CURRENT-1]}" previous="\${words[CURRENT-1]}" current="\${words[CURRENT]}"
${choices(commands)}
  if [[ -n $choices ]]; then compadd -- \${=choices}; else _files; fi
}
# The file may be sourced, or be loaded from fpath.
if [[ \${funcstack[1]} == _meridian ]]; then _meridian; else compdef _meridian meridian; fi`;
}

function fishScript(commands: readonly Command[]): string {
  const quoted = (text: string): string => `'${text.replaceAll(/['\\]/g, "\\$&")}'`;
  const complete = (words: readonly string[], isExact: boolean, rest: string): string =>
    `complete -c meridian -n ${quoted(`__meridian_after '${words.join(" ")}${isExact ? "$" : "( |$)"}'`)} ${rest}`;
  const summaryOf = (words: readonly string[]): string =>
    commands.find((each) => commandName(each) === words.join(" "))?.summary ?? "";
  const wordLines = [[], ...nextWords(commands, []).map((word) => [word])].flatMap((before) =>
    nextWords(commands, before).map((word) =>
      complete(before, true, `-f -a ${word} -d ${quoted(summaryOf([...before, word]))}`),
    ),
  );
  const optionLines = commands.flatMap(({ words, options }) =>
    options.map(({ name, short, value, help }) => {
      const values =
        valueCommands[name] && `-x -a ${quoted(`(begin; ${valueCommands[name]}; end 2>/dev/null)`)}`;
      return complete(
        words,
        false,
        [`-l ${name}`, short && `-s ${short}`, value && (values ?? "-r"), `-d ${quoted(help)}`]
          .filter(Boolean)
          .join(" "),
      );
    }),
  );
  return `# fish completion for meridian
function __meridian_after
  set -l words (commandline -opc)
  string match -qr -- "^$argv[1]" "$words[2..-1]"
end
${[...wordLines, ...optionLines].join("\n")}`;
}
