import { readFileSync } from 'node:fs';
import type { ReadStream } from 'node:tty';
import { encodingOf } from '@quorate/base';
import { ExitError, exitCodes, type Program } from '../command-line/command.ts';
import { badArguments } from './arguments.ts';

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

const interrupt = '\x03';
const endOfInput = '\x04';
const backspaces = ['\b', '\x7f'];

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

/** Reads one line, and leaves the rest of the input to later questions. */
export async function readLine(stdin: Program['stdin'], isRaw = false): Promise<string> {
  let line = '';
  stdin.setEncoding('utf8');
  for await (const chunk of stdin.iterator({ destroyOnReturn: false })) {
    const characters = [...(chunk as string)];
    for (const [index, character] of characters.entries()) {
      if (character === '\n' || character === '\r' || (isRaw && character === endOfInput)) {
        const endLength = character === '\r' && characters[index + 1] === '\n' ? 2 : 1;
        const rest = characters.slice(index + endLength).join('');
        if (rest !== '') stdin.unshift(rest);
        return line;
      }
      if (isRaw && character === interrupt) throw new ExitError(exitCodes.failure, 'interrupted');
      if (isRaw && backspaces.includes(character)) line = [...line].slice(0, -1).join('');
      else line += character;
    }
  }
  return line;
}
