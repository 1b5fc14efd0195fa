import type { Program } from './command.ts';
import { terminalText } from './output.ts';

/** Writes lines to stderr if a person reads it. Scripts get only the output of etcd's tools. */
export function tellPerson({ stderr }: Pick<Program, 'stderr'>, ...lines: readonly (string | undefined)[]): void {
  if (stderr.isTTY !== true) return;
  for (const line of lines) if (line !== undefined) stderr.write(`${terminalText(line)}\n`);
}

/** Tells a person that the command reads the keyboard. Otherwise the command would seem to hang. */
export function announceInput(program: Program, request: string): void {
  if (program.stdin.isTTY === true) tellPerson(program, `${request} Ctrl-C cancels.`);
}
