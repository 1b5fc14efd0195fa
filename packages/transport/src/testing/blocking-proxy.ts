import { grpcHeaders, message } from './raw-frames.ts';
import type { ServerHarness } from './server-harness.ts';
import { WindowedClient } from './windowed-client.ts';

const frameBytes = 16_384;
const streamBufferBytes = 2 * frameBytes;
/** A client sends this many frames of a call, which are its first window, before it begins the next call. */
const firstFrames = 4;

interface ProxiedCall {
  readonly backend: WindowedClient;
  readonly messageBytes: number;
  /** The stream at the server, or 0 until the proxy has read the headers of the call. */
  id: number;
  frames: number;
}

/**
 * A model of HAProxy. Each client sends one frame of each of its calls in turn. The proxy reads the frames of a client
 * in order, and stops at a frame whose stream has a full buffer. The server sees the calls only one by one.
 */
export class BlockingProxy {
  readonly backends: WindowedClient[];
  /** The calls of each client, in the order of their next frames. */
  private readonly clients: ProxiedCall[][] = [];
  private nextId = 1;

  constructor(harness: ServerHarness, backendCount: number) {
    const connect = (i: number) => new WindowedClient(harness, frameBytes, 0, `192.0.2.9:${5000 + i}`);
    this.backends = Array.from({ length: backendCount }, (_, i) => connect(i));
    for (const backend of this.backends) backend.run();
  }

  /** Adds a client with `count` calls of `/t.T/Put`. `backendOf` chooses the connection to the server for each call. */
  addClient(count: number, messageBytes: number, backendOf: (call: number) => number = () => 0): void {
    const backendAt = (i: number) => this.backends[backendOf(i)] as WindowedClient;
    this.clients.push(
      Array.from({ length: count }, (_, i) => ({ backend: backendAt(i), messageBytes, id: 0, frames: 0 })),
    );
  }

  get isIdle(): boolean {
    return this.clients.every((calls) => calls.length === 0) && this.backends.every(({ unsent }) => unsent === 0);
  }

  /** Forwards until nothing is left or all clients are blocked. */
  run(): void {
    for (let isMoving = true; isMoving;) {
      isMoving = false;
      for (const calls of this.clients) isMoving = this.readFrame(calls) || isMoving;
      for (const backend of this.backends) {
        const { unsent } = backend;
        backend.read();
        isMoving = backend.sendRound() || backend.unsent < unsent || isMoving;
      }
    }
  }

  /** Returns false if the client has no frame, or if the proxy cannot read it. */
  private readFrame(calls: ProxiedCall[]): boolean {
    const [call] = calls;
    if (call === undefined) return false;
    if (call.id === 0) {
      call.id = this.nextId;
      this.nextId += 2;
      call.backend.open(call.id, grpcHeaders('/t.T/Put'), message(new Uint8Array(call.messageBytes)));
    }
    const result = call.backend.receiveFrame(call.id, streamBufferBytes);
    if (result === 'full') return false;
    if (result === 'received' && ++call.frames < firstFrames) return true;
    calls.shift();
    if (result === 'received') calls.push(call);
    return true;
  }
}
