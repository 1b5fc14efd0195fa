import type { Command, HelpStyle } from './command.ts';
import type { FoundCommand } from './find-command.ts';
import { defaultOf, type Flag } from './flag.ts';
import { helpFlag } from './read-flags.ts';

/** Returns the text for `--help`. */
export function helpText(found: FoundCommand, style: HelpStyle): string {
  const { command } = found;
  const footer = style.footer === undefined ? '' : `${style.footer}\n`;
  const description = (command.description ?? command.summary).trimEnd();
  return `${description === '' ? '' : `${description}\n\n`}${usageText(found, style)}${footer}`;
}

/** Returns the part of the help that is also shown after a wrong command line. */
export function usageText(found: FoundCommand, { hidesRootFlags }: HelpStyle): string {
  const { command, path, isRoot, rootFlags, inherited } = found;
  const shared = isRoot && hidesRootFlags ? [] : (command.sharedFlags ?? []);
  const own = [...shared, ...(command.flags ?? []), ...(isRoot && hidesRootFlags ? [] : [helpFlag(command.name)])];
  const lines = ['Usage:'];
  if (command.run !== undefined) lines.push(`  ${useLine(command, path)}`);
  const commands = (command.commands ?? []).toSorted((a, b) => (a.name < b.name ? -1 : 1));
  if (commands.length > 0) lines.push(`  ${path} [command]`);
  if (command.examples !== undefined) lines.push('', 'Examples:', command.examples);
  for (const [heading, members] of groupsOf(command, commands)) {
    lines.push('', heading, ...members.map(({ name, summary }) => `  ${name.padEnd(paddingOf(commands))} ${summary}`));
  }
  if (own.length > 0) lines.push('', 'Flags:', flagLines(own));
  const parents = [...(isRoot || hidesRootFlags ? [] : rootFlags), ...inherited];
  if (parents.length > 0) lines.push('', 'Global Flags:', flagLines(parents));
  if (commands.length > 0) lines.push('', `Use "${path} [command] --help" for more information about a command.`);
  return `${lines.join('\n')}\n`;
}

const paddingMin = 11;

const paddingOf = (commands: readonly Command[]): number =>
  Math.max(paddingMin, ...commands.map(({ name }) => name.length));

/** Returns the command with its arguments. */
export function useLine({ usage }: Command, path: string): string {
  const line = usage === undefined ? path : `${path} ${usage}`;
  return line.includes('[flags]') ? line : `${line} [flags]`;
}

function groupsOf({ commands = [] }: Command, sorted: readonly Command[]): [string, Command[]][] {
  if (sorted.length === 0) return [];
  const headings = [...new Set(commands.map(({ group }) => group))];
  if (headings.length === 1 && headings[0] === undefined) return [['Available Commands:', [...sorted]]];
  return headings.map((heading) => [
    heading ?? 'Additional Commands:',
    sorted.filter((command) => command.group === heading),
  ]);
}

/** Lists flags in alphabetical order, with their meanings in one column. */
export function flagLines(flags: readonly Flag[]): string {
  const rows = flags
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .map((flag) => {
      const short = flag.short === undefined ? '    ' : `-${flag.short}, `;
      return {
        left: `  ${short}--${flag.name}${flag.kind === 'bool' ? '' : ` ${flag.kind}`}`,
        right: `${flag.meaning}${shownDefault(flag)}`,
      };
    });
  const width = Math.max(...rows.map(({ left }) => left.length));
  return rows.map(({ left, right }) => `${left.padEnd(width)}   ${right}`).join('\n');
}

function shownDefault(flag: Flag): string {
  const text = defaultOf(flag);
  if (['', '0', '0s', 'false'].includes(text)) return '';
  if (flag.kind === 'string') return ` (default ${JSON.stringify(text)})`;
  return flag.kind === 'strings' ? ` (default [${text}])` : ` (default ${text})`;
}
