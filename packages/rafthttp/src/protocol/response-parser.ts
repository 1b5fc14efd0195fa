import { latin1FromBytes } from '@quorate/base';
import { badMessage } from '../codec/bad-message.ts';
import type { ReadHeader } from './headers.ts';

const headBytesMax = 64 * 1024;
const lineFeed = 0x0a;
const carriageReturn = 0x0d;
const sizeDigitsMax = 12;
const hexDigits = Int8Array.from({ length: 256 }, (_, code) => '0123456789abcdef'.indexOf(String.fromCharCode(code)));

/** The events of a response. The last one is `end`. */
export interface ResponseEvents {
  head(status: number, header: ReadHeader): void;
  /** A part of the body has arrived. The bytes are borrowed. */
  data(bytes: Uint8Array): void;
  end(): void;
}

/**
 * Reads one HTTP/1.1 response (RFC 9112) in parts of any size. Node's HTTP client would allocate a buffer for each
 * part, which is most of the cost of long entries.
 */
export class ResponseParser {
  private readonly events: ResponseEvents;
  /**
   * What the next bytes are. `rest` is a body that ends with the connection, `separator` the line break after a chunk.
   */
  private expected: 'head' | 'body' | 'rest' | 'size' | 'chunk' | 'separator' | 'trailer' | 'nothing' = 'head';
  private readonly headLines: string[] = [];
  private headBytes = 0;
  private line = '';
  /** The number of bytes that the body or the chunk still needs. */
  private missing = 0;

  constructor(events: ResponseEvents) {
    this.events = events;
  }

  /** True if the response is complete when the connection ends now. */
  get mayEnd(): boolean {
    return this.expected === 'rest' || this.expected === 'nothing';
  }

  /** @throws BadMessage */
  parse(bytes: Uint8Array): void {
    let position = 0;
    while (position < bytes.length && this.expected !== 'nothing') {
      const isData = this.expected === 'body' || this.expected === 'chunk' || this.expected === 'rest';
      position = isData
        ? this.readData(bytes, position)
        : (this.readPlainLine(bytes, position) ?? this.readLine(bytes, position));
    }
  }

  private readData(bytes: Uint8Array, position: number): number {
    if (this.expected === 'rest') {
      this.events.data(bytes.subarray(position));
      return bytes.length;
    }
    const end = Math.min(bytes.length, position + this.missing);
    this.missing -= end - position;
    this.events.data(bytes.subarray(position, end));
    if (this.missing > 0) return end;
    if (this.expected === 'chunk') this.expected = 'separator';
    else this.finish();
    return end;
  }

  /**
   * Reads the line before or after a chunk without strings, if it is complete and has the usual form. Each message has
   * two of them.
   */
  private readPlainLine(bytes: Uint8Array, start: number): number | undefined {
    if (this.line !== '') return undefined;
    let size = 0;
    let at = start;
    for (; at < bytes.length && at - start < sizeDigitsMax; at++) {
      const digit = hexDigits[bytes[at] as number] as number;
      if (digit < 0) break;
      size = size * 16 + digit;
    }
    if (at + 1 >= bytes.length || bytes[at] !== carriageReturn || bytes[at + 1] !== lineFeed) return undefined;
    if (this.expected === 'separator' && at === start) this.expected = 'size';
    else if (this.expected === 'size' && at > start) this.expectChunk(size);
    else return undefined;
    return at + 2;
  }

  private readLine(bytes: Uint8Array, position: number): number {
    const at = bytes.indexOf(lineFeed, position);
    const end = at < 0 ? bytes.length : at + 1;
    this.headBytes += end - position;
    if (this.headBytes > headBytesMax) throw badMessage(`response head of more than ${headBytesMax} bytes`);
    this.line += latin1FromBytes(bytes, position, end);
    if (at < 0) return end;
    const line = this.line.replace(/\r?\n$/, '');
    this.line = '';
    this.onLine(line);
    return end;
  }

  private onLine(line: string): void {
    switch (this.expected) {
      case 'head':
        if (line !== '') this.headLines.push(line);
        else if (this.headLines.length > 0) this.finishHead();
        return;
      case 'separator':
        if (line !== '') throw badMessage('a chunk is longer than its size');
        this.expected = 'size';
        return;
      case 'size':
        this.beginChunk(line);
        return;
      default:
        if (line === '') this.finish();
    }
  }

  private beginChunk(line: string): void {
    const size = /^[0-9a-f]{1,12}(?=[ \t]*(;|$))/i.exec(line);
    if (size === null) throw badMessage(`invalid size of a chunk: ${JSON.stringify(line.slice(0, 20))}`);
    this.expectChunk(Number.parseInt(size[0], 16));
  }

  private expectChunk(size: number): void {
    this.headBytes = 0;
    this.missing = size;
    this.expected = size === 0 ? 'trailer' : 'chunk';
  }

  private finishHead(): void {
    const [statusLine = '', ...lines] = this.headLines.splice(0);
    this.headBytes = 0;
    const status = Number(/^HTTP\/1\.[01] ([1-9]\d{2})( |$)/.exec(statusLine)?.[1]);
    if (Number.isNaN(status)) throw badMessage(`not an HTTP response: ${JSON.stringify(statusLine.slice(0, 40))}`);
    // An interim response precedes the final one.
    if (status < 200) return;
    const headers = new Map<string, string>();
    for (const line of lines) {
      const colon = line.indexOf(':');
      const name = line.slice(0, Math.max(0, colon)).toLowerCase();
      const value = line.slice(colon + 1).replace(/^[ \t]+|[ \t]+$/g, '');
      const earlier = headers.get(name);
      headers.set(name, earlier === undefined ? value : `${earlier}, ${value}`);
    }
    this.expectBody(status, headers);
    this.events.head(status, (name) => headers.get(name));
    if (this.expected === 'nothing') this.events.end();
  }

  private expectBody(status: number, headers: ReadonlyMap<string, string>): void {
    const length = headers.get('content-length');
    if (status === 204 || status === 304) this.expected = 'nothing';
    else if (/(^|,)[ \t]*chunked$/i.test(headers.get('transfer-encoding') ?? '')) this.expected = 'size';
    else if (length === undefined) this.expected = 'rest';
    else {
      this.missing = /^\d{1,15}$/.test(length) ? Number(length) : Number.NaN;
      if (Number.isNaN(this.missing))
        throw badMessage(`invalid Content-Length: ${JSON.stringify(length.slice(0, 20))}`);
      this.expected = this.missing === 0 ? 'nothing' : 'body';
    }
  }

  private finish(): void {
    this.expected = 'nothing';
    this.events.end();
  }
}
