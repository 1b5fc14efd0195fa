import assert from 'node:assert/strict';
import { errorSymbolOf, type Init, type Method } from '@quorate/api';
import {
  type ByteSource,
  type Clock,
  concatBytes,
  copyBytes,
  type LogFields,
  type Logger,
  type Refusals,
  silentLogger,
} from '@quorate/base';
import { double } from '@quorate/base/testing';
import {
  type CallBudget,
  createGrpcServer,
  type GrpcServer,
  type GrpcServerSettings,
  type Metadata,
  metadataOf,
  type Peer,
  type StreamCall,
  type UnaryCall,
} from '@quorate/transport';

export interface CallSettings {
  readonly metadata?: Readonly<Record<string, string>>;
  readonly peer?: Peer;
  /** The call accepts sources, and reads them only in {@link ScriptedCall.read}. */
  readonly isSlow?: boolean;
  /** The stream has no capacity until {@link ScriptedCall.drain}. */
  readonly isFull?: boolean;
}

/** A call whose test plays the client and the transport, and sees all that the handler does. */
export class ScriptedCall<Request = object, Response = object> implements UnaryCall, StreamCall {
  readonly path: string;
  readonly metadata: Metadata;
  readonly peer: Peer;
  readonly deadlineMs = Number.POSITIVE_INFINITY;
  readonly queuedBytes = 0;
  cancelled = false;
  /** It is `open`, `OK`, `cancelled`, or the symbol of an error. An error without a symbol has its text. */
  status = 'open';
  code: number | undefined;
  readonly responses: Response[] = [];
  /** The limits that have refused the call. */
  readonly limits: string[] = [];
  readonly reservedBytes: number[] = [];
  readonly notes: object[] = [];
  isPaused = false;
  isFull: boolean;
  hasHeaders = false;
  /** The message that a slow client has not read yet. */
  source: ByteSource | undefined;
  readonly refusals = double<Refusals>({ report: (limit: string) => void this.limits.push(limit) });
  readonly budget: CallBudget = {
    whenAvailable: (callback) => callback(),
    reserve: (bytes) => void this.reservedBytes.push(bytes),
  };
  private readonly method: Method<Request, Response>;
  private readonly isSlow: boolean;
  private readonly on = { cancel() {}, drain() {}, end() {}, message(_: Uint8Array) {} };
  private readChunks: Uint8Array[] = [];
  private isUnary = false;

  constructor(method: Method<Request, Response>, { metadata = {}, peer, isSlow, isFull }: CallSettings = {}) {
    this.method = method;
    this.path = method.path;
    this.metadata = metadataOf({ metadata: Object.entries(metadata) });
    this.peer = peer ?? { address: 'client:1', secure: false, certificate: null };
    this.isSlow = isSlow === true;
    this.isFull = isFull === true;
  }

  /** The last response. */
  get response(): Response {
    return this.responses.at(-1) ?? assert.fail(`the call has no response, and its status is ${this.status}`);
  }

  /** Passes a request to the handler. Its bytes are overwritten afterwards, like those of a receive buffer. */
  send(request: Init<Request> | Uint8Array): this {
    const codec = this.method.request;
    const bytes = copyBytes(request instanceof Uint8Array ? request : codec.encode(codec.create(request)));
    this.on.message(bytes);
    bytes.fill(0xff);
    return this;
  }

  halfClose(): void {
    this.on.end();
  }

  cancel(): void {
    if (this.status !== 'open') return;
    [this.status, this.cancelled] = ['cancelled', true];
    this.closeSource();
    this.on.cancel();
  }

  drain(): void {
    this.isFull = false;
    this.on.drain();
  }

  /** Reads up to this number of bytes of the waiting message. */
  read(bytesMax = Number.POSITIVE_INFINITY): void {
    const source = this.source ?? assert.fail(`no message waits, and the status is ${this.status}`);
    let position = this.readChunks.reduce((sum, { length }) => sum + length, 0);
    const end = Math.min(source.length, position + bytesMax);
    while (position < end) {
      const chunk = copyBytes(source.read(end - position));
      this.readChunks.push(chunk);
      position += chunk.length;
    }
    if (end < source.length) return;
    this.writeChunks(this.readChunks.splice(0));
    if (this.isUnary) this.end();
    this.closeSource();
  }

  private closeSource(): void {
    const { source } = this;
    this.source = undefined;
    source?.close?.();
  }

  // Implementation of UnaryCall and StreamCall.

  onCancel(callback: () => void): void {
    if (this.cancelled) callback();
    else this.on.cancel = callback;
  }

  onMessage(callback: (message: Uint8Array) => void): void {
    this.on.message = callback;
  }

  onEnd(callback: () => void): void {
    this.on.end = callback;
  }

  onDrain(callback: () => void): void {
    this.on.drain = callback;
  }

  fail(code: number, message: string): void {
    if (this.status !== 'open') return;
    [this.status, this.code] = [errorSymbolOf(message) ?? message, code];
    this.closeSource();
  }

  end(): void {
    if (this.status === 'open') [this.status, this.code] = ['OK', 0];
  }

  reply(source: Uint8Array, start: number, end: number): void {
    this.replyChunks([source.subarray(start, end)]);
  }

  replyChunks(chunks: readonly Uint8Array[]): void {
    this.writeChunks(chunks);
    this.end();
  }

  replySource(source: ByteSource): boolean {
    this.isUnary = true;
    return this.writeSource(source);
  }

  write(message: Uint8Array): boolean {
    return this.writeChunks([message]);
  }

  writeShared(head: Uint8Array, body: Uint8Array): boolean {
    return this.writeChunks([head, body]);
  }

  writeChunks(chunks: readonly Uint8Array[], onSent?: () => void): boolean {
    if (this.status === 'open') this.responses.push(this.method.response.decode(copyBytes(concatBytes(chunks))));
    onSent?.();

    return this.hasCapacity();
  }

  writeSource(source: ByteSource): boolean {
    if (!this.isSlow || this.status !== 'open') return false;
    this.source = source;
    return true;
  }

  hasCapacity(): boolean {
    return !this.isFull || this.status !== 'open';
  }

  note(facts: object): void {
    this.notes.push(facts);
  }

  sendHeaders(): void {
    this.hasHeaders = true;
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
  }
}

/** A server whose handlers get scripted calls, at once. */
export class ScriptedServer {
  readonly grpc: GrpcServer;
  private readonly handlers = new Map<string, (call: UnaryCall & StreamCall) => void>();

  constructor(clock: Clock, settings: GrpcServerSettings = {}) {
    const grpc = createGrpcServer({ clock, logger: silentLogger }, settings);
    const [registerUnary, registerStream] = [grpc.registerUnary.bind(grpc), grpc.registerStream.bind(grpc)];
    grpc.registerUnary = (path, handler) => {
      this.handlers.set(path, (call) => call.onMessage((bytes) => handler(call, bytes)));
      registerUnary(path, handler);
    };
    grpc.registerStream = (path, handler, type) => {
      this.handlers.set(path, handler);
      registerStream(path, handler, type);
    };
    this.grpc = grpc;
  }

  /** Starts a call, and sends its first request if there is one. */
  open<Q, A>(method: Method<Q, A>, request?: Init<Q> | Uint8Array, settings?: CallSettings): ScriptedCall<Q, A> {
    const call = new ScriptedCall(method, settings);
    this.handlers.get(method.path)?.(call);
    return request === undefined ? call : call.send(request);
  }
}

/** No codec accepts these bytes. */
export const malformed = Uint8Array.of(0x0a, 0x7f);

/** Returns a logger that adds each line as `level: message` to a list, and its fields to another list. */
export function recordingLogger(): Logger & { readonly lines: string[]; readonly fields: LogFields[] } {
  const [lines, fields] = [[] as string[], [] as LogFields[]];
  const at =
    (level: string) =>
    (message: string, more: LogFields = {}) => {
      lines.push(`${level}: ${message}`);
      fields.push(more);
    };
  return { lines, fields, debug() {}, info: at('info'), warn: at('warn'), error: at('error') };
}
