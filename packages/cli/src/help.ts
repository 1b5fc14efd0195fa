import { helpText, overviewText, topicText, usageText } from 'quorate/config';
import type { Program } from './command-line/command.ts';
import { terminalText } from './command-line/output.ts';
import { commandNames } from './command-names.ts';

/** Prints the help for `quorate --help`. */
export function printFlagHelp({ stdout, stderr }: Program): void {
  if (stdout.isTTY === true) stdout.write(overviewText);
  // Text on stderr would disturb a pager.
  else if (stderr.isTTY === true) stdout.write(`${overviewText}\n${helpText()}`);
  else {
    // Scripts get the two streams of etcd.
    stderr.write(usageText);
    stdout.write(helpText());
  }
}

/** Runs `quorate help`. @param run runs another command of `quorate`. @returns the exit code */
export async function runHelp(
  args: readonly string[],
  program: Program,
  run: (args: readonly string[]) => Promise<number>,
): Promise<number> {
  const [topic = 'help', ...rest] = args;
  const isOverview = ['help', 'version', '--help', '-h'].includes(topic);
  if (!isOverview && commandNames.includes(topic)) return run([...args, '--help']);
  const text = isOverview ? overviewText : topic === 'flags' ? helpText() : topicText(topic);
  if (text !== undefined) {
    program.stdout.write(text);
    return 0;
  }
  const { adviceForCommand } = await import('./command-advice.ts');
  const advice = topic.startsWith('-')
    ? '"quorate help flags" lists the flags.'
    : await adviceForCommand(topic, [...rest, '--help']);
  program.stderr.write(terminalText(`Error: there is no help for ${JSON.stringify(topic)}\n${advice}\n`));
  return 1;
}
