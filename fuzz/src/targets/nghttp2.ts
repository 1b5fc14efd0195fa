import { createServer, type Http2Server, type ServerHttp2Session, type ServerHttp2Stream } from 'node:http2';
import { Duplex } from 'node:stream';
import { concatBytes } from '@quorate/base';
import { FrameFlag, FrameType, raw } from './internals.ts';

/** The result of nghttp2, which Node.js uses, for consecutive header blocks of one connection. */
export interface Nghttp2Headers {
  /** Maps the number of a block to its names and values; without an entry for a malformed request. */
  readonly lists: ReadonlyMap<number, readonly string[]>;
  /** Tells whether nghttp2 closed the connection. */
  readonly failed: boolean;
}

/** The server side of a connection whose client sends all bytes at once and waits for the response to its last ping. */
class ClientConnection extends Duplex {
  private received: Uint8Array[] = [];
  private readonly onResult: (failed: boolean) => void;

  constructor(bytes: Uint8Array, onResult: (failed: boolean) => void) {
    super();
    this.onResult = onResult;
    this.push(bytes);
  }

  override _read(): void {
    // The constructor has pushed all bytes.
  }

  override _write(chunk: Uint8Array, _encoding: string, done: () => void): void {
    this.received.push(chunk);
    const types = frameTypes(concatBytes(this.received));
    done();
    if (types.includes(FrameType.goaway)) this.onResult(true);
    else if (types.includes(FrameType.ping)) this.onResult(false);
  }
}

function frameTypes(bytes: Uint8Array): number[] {
  const types: number[] = [];
  for (let at = 0; at + 9 <= bytes.length;) {
    types.push(bytes[at + 3] as number);
    at += 9 + (((bytes[at] as number) << 16) | ((bytes[at + 1] as number) << 8) | (bytes[at + 2] as number));
  }
  return types;
}

let server: Http2Server | undefined;
let current: ((stream: ServerHttp2Stream, list: readonly string[]) => void) | undefined;

function sharedServer(): Http2Server {
  if (server !== undefined) return server;
  server = createServer({ maxHeaderListPairs: 4000, maxSessionInvalidFrames: 1e6, maxSessionRejectedStreams: 1e6 });
  server.on('sessionError', () => undefined);
  const onStream = (stream: ServerHttp2Stream, _headers: object, _flags: number, list: readonly string[]): void => {
    stream.on('error', () => undefined);
    current?.(stream, list);
  };
  // The type declarations lack the fourth parameter.
  server.on('stream', onStream as (stream: ServerHttp2Stream, headers: object, flags: number) => void);
  return server;
}

export async function nghttp2Headers(blocks: readonly Uint8Array[]): Promise<Nghttp2Headers> {
  const flags = FrameFlag.endHeaders | FrameFlag.endStream;
  const frames = blocks.map((block, i) => raw.frame(FrameType.headers, flags, i * 2 + 1, block));
  const ping = raw.frame(FrameType.ping, 0, 0, new Uint8Array(8));
  const lists = new Map<number, readonly string[]>();
  current = (stream, list) => lists.set(((stream.id ?? 1) - 1) / 2, list);
  let end: ClientConnection | undefined;
  const failed = await new Promise<boolean>((resolve) => {
    sharedServer().once('session', (session: ServerHttp2Session) => {
      session.on('error', () => resolve(true));
      session.on('close', () => resolve(true));
    });
    end = new ClientConnection(concatBytes([raw.clientPreface(), ...frames, ping]), resolve);
    end.on('error', () => resolve(true));
    sharedServer().emit('connection', end);
  });
  end?.destroy();
  return { lists, failed };
}
