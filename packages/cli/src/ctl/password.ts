import { readFileSync } from 'node:fs';
import type { ReadStream } from 'node:tty';
import { encodingOf } from '@quorate/base';
import { badArguments } from '../command-line/arguments.ts';
import type { Program } from '../command-line/command.ts';
import { readLine } from '../command-line/read-line.ts';

/** Returns the first line of a file, or an empty text without a file. */
export function passwordFromFile(path: string): string {
  if (path === '') return '';
  try {
    const bytes = readFileSync(path);
    return new TextDecoder(encodingOf(bytes), { fatal: true }).decode(bytes).replace(/[\r\n].*$/s, '');
  } catch (error) {
    throw badArguments(`cannot read the password: ${(error as Error).message}`, { cause: error });
  }
}

/** Asks for a password, which the terminal does not show. Without a terminal it reads a line of the input. */
export async function askPassword({ stdin, stdout, stderr }: Program, prompt: string): Promise<string> {
  // The question must be seen when the output goes to a file.
  const output = stdin.isTTY === true && stdout.isTTY !== true ? stderr : stdout;
  const terminal = stdin.isTTY === true ? (stdin as unknown as ReadStream) : undefined;
  // The echo ends before the question, because the answer may come at once.
  terminal?.setRawMode(true);
  output.write(prompt);
  try {
    return await readLine(stdin, terminal !== undefined);
  } finally {
    terminal?.setRawMode(false);
    stdin.pause();
    output.write('\n');
  }
}
