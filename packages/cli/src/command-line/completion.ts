import type { Command, CommandTree } from './command.ts';
import { findCommand } from './find-command.ts';
import type { Flag } from './flag.ts';
import { helpFlag, isValueOptional, longFlag, shortFlag } from './read-flags.ts';

const shells = ['bash', 'zsh', 'fish', 'powershell'] as const;

/** Prints a completion script for a shell. The script asks the hidden command `__complete` for proposals. */
export function completionCommand(group?: string): Command {
  return {
    name: 'completion',
    usage: `[${shells.join('|')}]`,
    summary: 'Prints a script that completes commands and flags in a shell',
    ...(group === undefined ? {} : { group }),
    choices: shells,
    argumentProblem: (args, path) => {
      if (args.length !== 1) return `accepts 1 arg(s), received ${args.length}`;
      const [shell = ''] = args;
      return isShell(shell) ? undefined : `invalid argument ${JSON.stringify(shell)} for ${JSON.stringify(path)}`;
    },
    run: ({ program, args, tree }) => {
      const [shell = ''] = args;
      if (isShell(shell)) program.stdout.write(scripts[shell](tree.program));
    },
  };
}

const isShell = (text: string): text is (typeof shells)[number] => (shells as readonly string[]).includes(text);

/** Returns the proposals for the last of these words, each with its description after a tab. */
export function proposals({ root, program }: CommandTree, words: readonly string[]): string[] {
  const begun = words.at(-1) ?? '';
  const before = words.slice(0, -1);
  const { command, flags } = findCommand(root, program, before);
  const waiting = flagThatWaits(flags, before.at(-1) ?? '');
  if (waiting !== undefined) return (waiting.choices ?? []).filter((value) => value.startsWith(begun));
  if (begun.startsWith('-')) {
    const all = [...flags, helpFlag(command.name)].toSorted((a, b) => (a.name < b.name ? -1 : 1));
    return all.filter(({ name }) => `--${name}`.startsWith(begun)).map(({ name, meaning }) => `--${name}\t${meaning}`);
  }
  const commands = command.commands ?? [];
  const named = commands.filter(({ name }) => name.startsWith(begun)).map(({ name, summary }) => `${name}\t${summary}`);
  return [...named, ...(command.choices ?? []).filter((value) => value.startsWith(begun))];
}

function flagThatWaits(flags: readonly Flag[], word: string): Flag | undefined {
  if (!word.startsWith('-') || word.includes('=')) return undefined;
  const flag = word.startsWith('--') ? longFlag(flags, word.slice(2)) : shortFlag(flags, word.slice(1));
  return flag === undefined || isValueOptional(flag) ? undefined : flag;
}

/** The name of a shell function for a program such as `quorate ctl`. */
const functionName = (program: string): string => `__complete_${program.replaceAll(/\W/g, '_')}`;

/** Only the first word of `quorate ctl` is a command for the shell. */
const shellCommand = (program: string): string => program.split(' ')[0] as string;

const scripts: Readonly<Record<(typeof shells)[number], (program: string) => string>> = {
  bash: (program) => `# Completion of ${program} for bash. Load it with: source <(${program} completion bash)
${functionName(program)}() {
  local line
  COMPREPLY=()
  while IFS= read -r line; do
    COMPREPLY+=("\${line%%$'\\t'*}")
  done < <(${program} __complete "\${COMP_WORDS[@]:${program.split(' ').length}:COMP_CWORD}" 2>/dev/null)
}
complete -o default -F ${functionName(program)} ${shellCommand(program)}
`,
  zsh: (program) => `#compdef ${shellCommand(program)}
# Completion of ${program} for zsh. Load it with: source <(${program} completion zsh)
${functionName(program)}() {
  local line
  local -a proposals
  while IFS= read -r line; do
    proposals+=("\${line%%$'\\t'*}:\${line#*$'\\t'}")
  done < <(${program} __complete "\${(@)words[${program.split(' ').length + 1},CURRENT]}" 2>/dev/null)
  _describe '${program}' proposals || _files
}
compdef ${functionName(program)} ${shellCommand(program)}
`,
  fish: (program) => `# Completion of ${program} for fish. Load it with: ${program} completion fish | source
function ${functionName(program)}
  set -l words (commandline -opc) (commandline -ct)
  set -l proposals (${program} __complete $words[${program.split(' ').length + 1}..-1] 2>/dev/null)
  if set -q proposals[1]
    printf '%s\\n' $proposals
  else
    __fish_complete_path (commandline -ct)
  end
end
complete -c ${shellCommand(program)} -f -a '(${functionName(program)})'
`,
  powershell: (
    program,
  ) => `# Completion of ${program} for PowerShell. Load it with: ${program} completion powershell | Out-String | Invoke-Expression
Register-ArgumentCompleter -Native -CommandName '${shellCommand(program)}' -ScriptBlock {
  param($word, $line, $position)
  $words = @($line.CommandElements | Select-Object -Skip ${program.split(' ').length} | ForEach-Object { "$_" })
  if ($word -eq '') { $words += '""' }
  ${program} __complete @words 2>$null | ForEach-Object {
    $value, $meaning = $_ -split "\`t", 2
    if (-not $meaning) { $meaning = $value }
    [System.Management.Automation.CompletionResult]::new($value, $value, 'ParameterValue', $meaning)
  }
}
`,
};
