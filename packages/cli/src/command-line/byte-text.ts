import { goQuotedBytesMax, writeGoQuoted, writeHexEscape } from '@quorate/text-formats';

/** A watch prints many short responses, so the first buffer is small. Each further buffer has twice the size. */
const firstBufferBytes = 512;
const bufferBytesMax = 1024 * 1024;
/** A loop copies a text of this length faster than a call of Node.js. */
const shortTextLength = 48;
/** A write of its own costs less than a copy of this many bytes. */
const copiedBytesMax = 32 * 1024;
const newline = 0x0a;

/**
 * Collects text and bytes. Keys and values may be no text at all, and must reach a file unchanged. The methods write
 * into buffers, because a string for each key costs more than its request (`npm run bench -- --sweep`).
 */
export class ByteText {
  private readonly finished: Uint8Array[] = [];
  private buffer = Buffer.allocUnsafe(firstBufferBytes);
  /** The bytes `buffer[start, end)` follow the finished chunks. */
  private start = 0;
  private end = 0;

  text(text: string): this {
    if (text.length <= shortTextLength && this.addAscii(text)) return this;
    this.reserve(Buffer.byteLength(text));
    this.end += this.buffer.write(text, this.end);
    return this;
  }

  line(text = ''): this {
    if (text !== '') this.text(text);
    this.reserve(1);
    this.buffer[this.end++] = newline;
    return this;
  }

  /** Begins a line in the format `fields`. */
  field(name: string, prefix = ''): this {
    return this.text('"').text(prefix).text(name).text('" : ');
  }

  /** Adds a line in the format `fields` for each value. */
  fields(values: Readonly<Record<string, unknown>>): this {
    for (const [name, value] of Object.entries(values)) this.field(name).line(String(value));
    return this;
  }

  /** The bytes must not change afterwards. */
  bytes(bytes: Uint8Array): this {
    if (bytes.length > copiedBytesMax) {
      this.finishChunk();
      this.finished.push(bytes);
      return this;
    }
    this.reserve(bytes.length);
    this.buffer.set(bytes, this.end);
    this.end += bytes.length;
    return this;
  }

  /** Adds bytes in double quotes, as Go prints them with `%q`. */
  quoted(bytes: Uint8Array): this {
    this.reserve(goQuotedBytesMax(bytes.length));
    this.end = writeGoQuoted(bytes, this.buffer, this.end);
    return this;
  }

  /** Adds bytes as `\x66\x6f`. */
  hex(bytes: Uint8Array): this {
    this.reserve(4 * bytes.length);
    let { buffer, end } = this;
    for (let i = 0; i < bytes.length; i++) end = writeHexEscape(bytes[i] as number, buffer, end);
    this.end = end;
    return this;
  }

  /** Returns all that was added. */
  chunks(): readonly Uint8Array[] {
    this.finishChunk();
    return this.finished;
  }

  toString(): string {
    return Buffer.concat(this.chunks()).toString();
  }

  /** @returns false, and adds nothing, if the text has other characters */
  private addAscii(text: string): boolean {
    this.reserve(text.length);
    const { buffer, end } = this;
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i);
      if (code >= 0x80) return false;
      buffer[end + i] = code;
    }
    this.end += text.length;
    return true;
  }

  private reserve(bytes: number): void {
    if (this.end + bytes <= this.buffer.length) return;
    this.finishChunk();
    this.buffer = Buffer.allocUnsafe(Math.max(bytes, Math.min(2 * this.buffer.length, bufferBytesMax)));
    this.start = 0;
    this.end = 0;
  }

  private finishChunk(): void {
    if (this.end > this.start) this.finished.push(this.buffer.subarray(this.start, this.end));
    this.start = this.end;
  }
}
