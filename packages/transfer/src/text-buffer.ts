import { concatBytes, emptyBytes, encodingOf } from '@quorate/base';
import { FileError } from './file-error.ts';
import { documentMebibytesMax, limitError, mebibyte } from './limits.ts';

/** Holds the read but unparsed part of a file. It decodes UTF-8 and UTF-16, and converts all line ends to LF. */
export class TextBuffer {
  text = '';
  /** The line of the file in which `text` begins. */
  line = 1;
  isComplete = false;
  private readonly chunks: AsyncIterator<Uint8Array>;
  private decoder: TextDecoder | undefined;
  private head = emptyBytes;
  private isAfterReturn = false;

  constructor(chunks: AsyncIterator<Uint8Array>) {
    this.chunks = chunks;
  }

  /** Removes and returns the start of the text. */
  take(length: number): string {
    const taken = this.text.slice(0, length);
    this.text = this.text.slice(length);
    this.line += countLineEnds(taken);
    return taken;
  }

  /**
   * Doubles the text, so that a parser that starts again after each call takes linear time.
   * @returns false if the file had ended before
   */
  async grow(mebibytesMax: number): Promise<boolean> {
    if (this.text.length > mebibytesMax * mebibyte) throw limitError(this.line, mebibytesMax, 'MiB');
    if (this.isComplete) return false;
    const length = Math.min(2 * this.text.length, mebibytesMax * mebibyte);
    while (!this.isComplete && this.text.length <= length) {
      const { done, value } = await this.chunks.next();
      this.isComplete = done === true;
      const text = this.decode(done ? emptyBytes : value);
      if (text === '') continue;
      this.text += text.slice(this.isAfterReturn && text.startsWith('\n') ? 1 : 0).replace(/\r\n?/g, '\n');
      this.isAfterReturn = text.endsWith('\r');
    }
    return true;
  }

  async readToEnd(): Promise<void> {
    while (await this.grow(documentMebibytesMax));
  }

  private decode(chunk: Uint8Array): string {
    let bytes = chunk;
    if (this.decoder === undefined) {
      this.head = concatBytes([this.head, chunk]);
      if (this.head.length < 2 && !this.isComplete) return '';
      bytes = this.head;
      this.decoder = new TextDecoder(encodingOf(bytes), { fatal: true });
    }
    try {
      return this.decoder.decode(bytes, { stream: !this.isComplete });
    } catch {
      const { encoding } = this.decoder;
      // The chunk may begin within a valid character.
      const [valid] = /^\ufffd*[^\ufffd]*(?=\ufffd)/.exec(new TextDecoder(encoding).decode(bytes)) ?? [''];
      const line = this.line + countLineEnds(this.text + valid);
      throw new FileError(line, `the file is not text in ${encoding.toUpperCase()}; save it as UTF-8`);
    }
  }
}

function countLineEnds(text: string): number {
  let count = 0;
  for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) count++;
  return count;
}
