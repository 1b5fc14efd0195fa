import { encodeBase64, utf8Length, view } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';

/** Receives the parts of a JSON text. */
export interface JsonText {
  /** About the size of the parts that were not taken yet. */
  readonly length: number;
  add(text: string): void;
  addAscii(text: string): void;
  addBase64(bytes: Uint8Array, start: number, end: number): void;
}

export class JoinedText implements JsonText {
  private text = '';

  get length(): number {
    return this.text.length;
  }

  add(text: string): void {
    this.text += text;
  }

  addAscii(text: string): void {
    this.text += text;
  }

  addBase64(bytes: Uint8Array, start: number, end: number): void {
    this.text += encodeBase64(view(bytes, start, end));
  }

  /** Removes the text, and returns its UTF-8. */
  take(): Uint8Array {
    const bytes = utf8ToBytes(this.text);
    this.text = '';
    return bytes;
  }
}

/** Adds up the size of a text, and never builds the text. */
export class CountedText implements JsonText {
  length = 0;

  add(text: string): void {
    this.length += utf8Length(text);
  }

  addAscii(text: string): void {
    this.length += text.length;
  }

  addBase64(_bytes: Uint8Array, start: number, end: number): void {
    this.length += 4 * Math.ceil((end - start) / 3);
  }

  /** Returns the size of the UTF-8 since the last call. */
  take(): number {
    const { length } = this;
    this.length = 0;
    return length;
  }
}
