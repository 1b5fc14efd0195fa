import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { tryWrite } from '@quorate/base/node';
import type { PeerSink, PeerSinkEvents } from '../peer-http.ts';

/** Copying a chunk up to this size costs less than passing its parts to the socket. */
const copiedBytesMax = 256 * 1024;
/** From this size on the collected bytes are sent without a flush. */
const collectedBytesMax = 1024 * 1024;
const lineEnd = '\r\n';
/** Each flush is finished with this memory when it returns, so all sinks share it. */
const chunk = new Uint8Array(copiedBytesMax + 16);

/**
 * Collects the body of a response, and writes it to the socket as one chunk, with one system call and at once. A leader
 * sends entries before it writes them to its own disk. `ServerResponse.write` waits for the end of the turn, and
 * Node.js then writes the parts of a chunk separately.
 */
export class ResponseSink implements PeerSink {
  events: PeerSinkEvents | undefined;
  private readonly response: ServerResponse;
  /** It is null for HTTP/1.0, which has no chunks, and for a response that waits behind another one. */
  private readonly socket: Socket | null;
  private isClosed = false;
  private collected: Uint8Array[] = [];
  private collectedBytes = 0;
  private readonly flushed = (error?: Error | null): void => {
    if (!this.isClosed && !error) this.events?.flushed();
  };

  /** @param response has sent its headers */
  constructor(response: ServerResponse) {
    this.response = response;
    this.socket = response.chunkedEncoding ? response.socket : null;
    response.once('close', () => {
      if (this.isClosed) return;
      this.isClosed = true;
      this.events?.closed();
    });
  }

  get queuedBytes(): number {
    return this.isClosed ? 0 : (this.socket ?? this.response).writableLength;
  }

  write(bytes: Uint8Array): void {
    // An empty chunk would end the response.
    if (this.isClosed || bytes.length === 0) return;
    this.collected.push(bytes);
    this.collectedBytes += bytes.length;
    if (this.collectedBytes >= collectedBytesMax) this.flush();
  }

  flush(): void {
    const { socket, collected: parts, collectedBytes: size } = this;
    if (size === 0) return;
    this.collected = [];
    this.collectedBytes = 0;
    if (this.isClosed) return;
    if (socket === null) for (const part of parts) this.response.write(part, this.flushed);
    else if (size <= copiedBytesMax) {
      const length = fillChunk(parts, size);
      const written = tryWrite(socket, chunk, length);
      if (written < length) socket.write(chunk.slice(written, length), this.flushed);
    } else {
      socket.cork();
      socket.write(`${size.toString(16)}${lineEnd}`, 'latin1');
      for (const part of parts) socket.write(part);
      socket.write(lineEnd, 'latin1', this.flushed);
      socket.uncork();
    }
  }

  close(): void {
    if (this.isClosed) return;
    this.flush();
    const isStuck = this.queuedBytes > 0;
    this.isClosed = true;
    if (isStuck) this.response.destroy();
    else this.response.end();
  }
}

/** A chunk is its size in hexadecimal digits, CR LF, the bytes and CR LF. @returns its length */
function fillChunk(parts: readonly Uint8Array[], size: number): number {
  const digits = (35 - Math.clz32(size)) >>> 2;
  const start = digits + 2;
  for (let i = 0; i < digits; i++) chunk[digits - 1 - i] = '0123456789abcdef'.charCodeAt((size >>> (4 * i)) & 0xf);
  let end = start;
  for (let i = 0; i < parts.length; i++) {
    const part = parts[i] as Uint8Array;
    chunk.set(part, end);
    end += part.length;
  }
  chunk[start - 2] = chunk[end] = 0x0d;
  chunk[start - 1] = chunk[end + 1] = 0x0a;
  return end + 2;
}
