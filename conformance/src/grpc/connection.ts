import {
  Client,
  type ClientDuplexStream,
  credentials,
  Metadata,
  type ServiceError,
  type StatusObject,
  status,
} from '@grpc/grpc-js';
import { type Message, methodOf } from './services.ts';

export type CallResult =
  | { readonly ok: true; readonly message: Message }
  | { readonly ok: false; readonly code: string; readonly details: string };

export interface CallOptions {
  readonly metadata?: Readonly<Record<string, string>>;
  readonly timeoutMs?: number;
  /** Replaces the decoder of the response. */
  readonly decode?: (response: Buffer) => Message;
}

export interface StreamResult {
  readonly messages: readonly Message[];
  readonly end: { readonly code: string; readonly details: string };
}

const CALL_TIMEOUT_MS = 20_000;

function codeName(code: number): string {
  return status[code] ?? String(code);
}

function toMetadata(fields: Readonly<Record<string, string>> = {}): Metadata {
  const metadata = new Metadata();
  for (const [name, value] of Object.entries(fields)) metadata.set(name, value);
  return metadata;
}

/** Returns the first arguments of every call of the gRPC library. */
function argumentsOf(name: string, { decode }: CallOptions) {
  const { path, requestSerialize, responseDeserialize } = methodOf(name);
  const encode = (request: Message | Buffer): Buffer =>
    Buffer.isBuffer(request) ? request : requestSerialize(request);
  return [path, encode, decode ?? responseDeserialize] as const;
}

const deadlineOf = ({ timeoutMs = CALL_TIMEOUT_MS }: CallOptions) => ({ deadline: Date.now() + timeoutMs });

/** Makes raw gRPC calls to one server. */
export class Connection {
  private readonly client: Client;

  constructor(endpoint: string) {
    this.client = new Client(endpoint, credentials.createInsecure(), {
      'grpc.max_receive_message_length': -1,
      'grpc.max_send_message_length': -1,
      // Connections must not be shared between servers, or with a restarted one.
      'grpc.use_local_subchannel_pool': 1,
      'grpc.initial_reconnect_backoff_ms': 50,
      'grpc.max_reconnect_backoff_ms': 500,
      'grpc.enable_retries': 0,
      'grpc.enable_channelz': 0,
    });
  }

  /** A buffer is an encoded request. */
  unary(name: string, request: Message | Buffer, options: CallOptions = {}): Promise<CallResult> {
    const method = argumentsOf(name, options);
    return new Promise((resolve) => {
      this.client.makeUnaryRequest(
        ...method,
        request,
        toMetadata(options.metadata),
        deadlineOf(options),
        (error: ServiceError | null, message?: Message) => {
          if (error !== null) resolve({ ok: false, code: codeName(error.code), details: error.details });
          else resolve({ ok: true, message: message ?? {} });
        },
      );
    });
  }

  serverStream(name: string, request: Message, options: CallOptions = {}): Promise<StreamResult> {
    const method = argumentsOf(name, options);
    return new Promise((resolve) => {
      const messages: Message[] = [];
      const call = this.client.makeServerStreamRequest(
        ...method,
        request,
        toMetadata(options.metadata),
        deadlineOf(options),
      );
      call.on('data', (message: Message) => messages.push(message));
      // The status event contains the same information and always occurs.
      call.on('error', () => undefined);
      call.on('status', (end: StatusObject) => {
        resolve({ messages, end: { code: codeName(end.code), details: end.details } });
      });
    });
  }

  duplex(name: string, options: CallOptions = {}): DuplexCall {
    return new DuplexCall(
      this.client.makeBidiStreamRequest(...argumentsOf(name, options), toMetadata(options.metadata)),
    );
  }

  close(): void {
    this.client.close();
  }
}

/** A bidirectional call that stores all received messages. */
export class DuplexCall {
  readonly received: Message[] = [];
  private readonly call: ClientDuplexStream<Message, Message>;
  private readonly listeners = new Set<() => void>();
  end: StreamResult['end'] | undefined;

  constructor(call: ClientDuplexStream<Message, Message>) {
    this.call = call;
    call.on('data', (message: Message) => {
      this.received.push(message);
      this.notify();
    });
    call.on('error', () => undefined);
    call.on('status', (end: StatusObject) => {
      this.end = { code: codeName(end.code), details: end.details };
      this.notify();
    });
  }

  private notify(): void {
    for (const listener of this.listeners) listener();
  }

  send(message: Message): void {
    this.call.write(message);
  }

  halfClose(): void {
    this.call.end();
  }

  cancel(): void {
    this.call.cancel();
  }

  /** Resolves to true when the condition holds, and to false when the call ends or the timeout expires first. */
  until(condition: () => boolean, timeoutMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      const done = (value: boolean): void => {
        clearTimeout(timer);
        this.listeners.delete(check);
        resolve(value);
      };
      const check = (): void => {
        if (condition()) done(true);
        else if (this.end !== undefined) done(false);
      };
      const timer = setTimeout(() => done(condition()), timeoutMs);
      this.listeners.add(check);
      check();
    });
  }
}
