import type { Readable } from 'node:stream';
import { ExitError, exitCodes } from '../../command-line/command.ts';
import { goUnquote } from '../../command-line/go-text.ts';
import { wordOf } from '../../command-line/words.ts';

/** Reads an input line by line. */
export class InputLines {
  private readonly input: Readable;
  private readonly chunks: AsyncIterator<Uint8Array | string>;
  /** Each character is one byte. */
  private rest = '';

  constructor(input: Readable) {
    this.input = input;
    this.chunks = input[Symbol.asyncIterator]();
  }

  /** Ends the reading. Otherwise a terminal would keep the program running. */
  close(): void {
    this.input.destroy();
  }

  /** Returns the next line without its end, or undefined at the end of the input. A line must have an end. */
  async next(): Promise<string | undefined> {
    for (;;) {
      const end = this.rest.indexOf('\n');
      if (end >= 0) {
        const line = this.rest.slice(0, end);
        this.rest = this.rest.slice(end + 1);
        return wordOf(Buffer.from(line, 'latin1'));
      }
      const { done, value } = await this.chunks.next();
      if (done === true) return undefined;
      this.rest += Buffer.from(value).toString('latin1');
    }
  }
}

const word = /"(?:[^"\\]|\\.)*"|'[^']*'|[^'"\s]\S*[^'"\s]?/g;

/** Splits a line into words. Text in double quotes has Go's escapes, text in single quotes has none. */
export function splitWords(line: string): string[] {
  return (line.match(word) ?? []).map((text) => {
    if (text.startsWith("'")) return text.slice(1, -1);
    if (!text.startsWith('"')) return text;
    const read = goUnquote(text);
    if (read === undefined) throw new ExitError(exitCodes.invalidInput, `invalid quoted text: ${text}`);
    return wordOf(read.value);
  });
}
