import { once } from 'node:events';
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';
import { Duplex } from 'node:stream';
import { type ConnectionOptions, connect as connectTls, type TLSSocket } from 'node:tls';
import type { Init, Method } from '@quorate/api';
import { BufferPool } from '@quorate/base';

export interface Windows {
  readonly stream: number;
  readonly connection: number;
}

/** A call whose client reads only while its stream flows. */
export interface PacedCall<Response> {
  readonly stream: ClientHttp2Stream;
  /** Resolves with the gRPC status, or with undefined if the call has ended without one. */
  readonly status: Promise<string | undefined>;
  /** The complete messages so far. */
  readonly messages: Response[];
}

/** A gRPC client on Node's HTTP/2, so that a test decides how fast it reads. */
export class PacedConnection {
  /** The wrong bytes that the client has seen. */
  readonly errors: unknown[] = [];
  private readonly socket: TLSSocket;
  private readonly session: ClientHttp2Session;

  constructor(address: ConnectionOptions, windows: Windows) {
    const releasedBytes = Buffer.alloc(32);
    BufferPool.invalidate(releasedBytes);
    const socket = connectTls(address).on('error', () => {});
    const link = new Duplex({
      read: () => {},
      write(chunk, _, done) {
        if (!socket.writableEnded) socket.write(chunk);
        done();
      },
    });
    socket.on('data', (chunk: Buffer) => {
      if (chunk.includes(releasedBytes)) this.errors.push('the server has sent released memory');
      link.push(chunk);
    });
    socket.on('close', () => setImmediate(() => this.session.destroy()));
    const settings = { initialWindowSize: windows.stream };
    this.socket = socket;
    this.session = connect('http://member', { createConnection: () => link, settings });
    this.session.on('error', (error) => this.errors.push(error));
    this.session.on('connect', () => this.session.setLocalWindowSize(windows.connection));
  }

  /** Resolves when the server knows the windows. */
  async ready(): Promise<void> {
    await once(this.session, 'localSettings');
  }

  /** Sends a request. The stream of the call is paused. */
  open<Q, A>(method: Method<Q, A>, request: Init<Q>): PacedCall<A> {
    const headers = { ':method': 'POST', ':path': method.path, 'content-type': 'application/grpc' };
    const stream = this.session.request(headers).on('error', () => {});
    const body = Buffer.concat([Buffer.alloc(5), method.request.encode(method.request.create(request))]);
    body.writeUInt32BE(body.length - 5, 1);
    stream.end(body);
    const messages: A[] = [];
    let rest = Buffer.alloc(0);
    let status: string | undefined;
    const onHeaders = (fields: Record<string, unknown>) => {
      status = fields['grpc-status'] as string | undefined;
    };
    stream.pause().on('response', onHeaders).on('trailers', onHeaders);
    stream.on('data', (chunk: Buffer) => {
      rest = Buffer.concat([rest, chunk]);
      while (rest.length >= 5 && rest.length >= 5 + rest.readUInt32BE(1)) {
        const end = 5 + rest.readUInt32BE(1);
        messages.push(method.response.decode(rest.subarray(5, end)));
        rest = rest.subarray(end);
      }
    });
    return { stream, messages, status: new Promise((resolve) => stream.on('close', () => resolve(status))) };
  }

  /** Sends nothing more, but keeps reading. */
  halfClose(): void {
    this.socket.end();
  }

  close(): void {
    this.session.destroy();
    this.socket.destroy();
  }
}
