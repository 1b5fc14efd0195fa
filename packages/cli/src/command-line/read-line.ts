import { ExitError, exitCodes, type Program } from './command.ts';

const interrupt = '\x03';
const endOfInput = '\x04';
const backspaces = ['\b', '\x7f'];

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
