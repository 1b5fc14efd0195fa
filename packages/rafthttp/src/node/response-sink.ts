import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { tryWrite } from '@quorate/base/node';
import type { PeerSink, PeerSinkEvents } from '../peer-http.ts';

/** Copying a chunk up to this size costs less than passing its three parts to the socket. */
const copiedBytesMax = 8 * 1024;
const lineEnd = '\r\n';
/** Each write is finished with this memory when it returns, so all sinks share it. */
const chunk = new Uint8Array(copiedBytesMax + 8);

/**
 * Writes the chunks of a response to its socket, each with one system call and at once. A leader sends entries before it writes them to its
 * own disk. `ServerResponse.write` waits for the end of the turn, and Node.js 24 then writes the parts of a chunk separately.
 */
export class ResponseSink implements PeerSink {
  events: PeerSinkEvents | undefined;
  private readonly response: ServerResponse;
  /** It is null for HTTP/1.0, which has no chunks, and for a response that waits behind another one. */
  private readonly socket: Socket | null;
  private isClosed = false;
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
    const { socket } = this;
    // An empty chunk would end the response.
    if (this.isClosed || bytes.length === 0) return;
    if (socket === null) this.response.write(bytes, this.flushed);
    else if (bytes.length <= copiedBytesMax) {
      const length = fillChunk(bytes);
      const written = tryWrite(socket, chunk, length);
      if (written < length) socket.write(chunk.slice(written, length), this.flushed);
    } else {
      socket.cork();
      socket.write(`${bytes.length.toString(16)}${lineEnd}`, 'latin1');
      socket.write(bytes);
      socket.write(lineEnd, 'latin1', this.flushed);
      socket.uncork();
    }
  }

  close(): void {
    if (this.isClosed) return;
    const isStuck = this.queuedBytes > 0;
    this.isClosed = true;
    if (isStuck) this.response.destroy();
    else this.response.end();
  }
}

/** A chunk is its size in hexadecimal digits, CR LF, the bytes and CR LF. @returns its length */
function fillChunk(bytes: Uint8Array): number {
  const size = bytes.length.toString(16);
  const start = size.length + 2;
  const end = start + bytes.length;
  for (let i = 0; i < size.length; i++) chunk[i] = size.charCodeAt(i);
  chunk.set(bytes, start);
  chunk[start - 2] = chunk[end] = 0x0d;
  chunk[start - 1] = chunk[end + 1] = 0x0a;
  return end + 2;
}
