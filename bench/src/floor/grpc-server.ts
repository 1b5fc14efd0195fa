import type { Socket } from 'node:net';
import { clientPrefaceText, type HeaderField, HpackDecoder } from '@quorate/transport';

/** Sends a message of a call. The last one ends it with the status OK. */
export type Respond = (message: Uint8Array, isLast: boolean) => void;
export type Handler = (path: string, request: Buffer, respond: Respond) => void;

const Frame = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, windowUpdate: 8 } as const;
const endStream = 1;
const ack = 1;
const endHeaders = 4;
const frameHeaderBytes = 9;
const messageHeaderBytes = 5;
/** The loads send only bandwidth pings, which Quorate also holds this long. */
const pingDelayMs = 1000;
const windowBytes = 2 ** 30;
const responseHeaders = Buffer.from('\x88\x0f\x10\x10application/grpc', 'latin1');
const trailers = Buffer.from('\x00\x0bgrpc-status\x010', 'latin1');
const empty = Buffer.alloc(0);

const uint32 = (value: number): Buffer => Buffer.from(Uint32Array.of(value).buffer).swap32();

/** Serves gRPC to a client that sends each message in one frame and never limits the responses. Nothing is checked. */
export function serveGrpc(socket: Socket, first: Buffer, handle: Handler): void {
  const decoder = new HpackDecoder(4096, Infinity);
  const fields: HeaderField[] = [];
  const calls = new Map<number, { path: string; respond: Respond }>();
  let output: Uint8Array[] = [];
  let rest: Buffer = empty;
  const flush = () => {
    socket.write(Buffer.concat(output));
    output = [];
  };
  const send = (type: number, flags: number, stream: number, payload: Uint8Array) => {
    const header = Buffer.allocUnsafe(frameHeaderBytes);
    header.writeUInt32BE(payload.length * 256 + type, 0);
    header[4] = flags;
    header.writeUInt32BE(stream, 5);
    if (output.push(header, payload) === 2) process.nextTick(flush);
  };
  const open = (stream: number, path: string) => {
    let hasHeaders = false;
    const respond: Respond = (message, isLast) => {
      if (!hasHeaders) send(Frame.headers, endHeaders, stream, responseHeaders);
      hasHeaders = true;
      const data = Buffer.allocUnsafe(messageHeaderBytes + message.length);
      data[0] = 0;
      data.writeUInt32BE(message.length, 1);
      data.set(message, messageHeaderBytes);
      send(Frame.data, 0, stream, data);
      if (!isLast) return;
      send(Frame.headers, endHeaders | endStream, stream, trailers);
      calls.delete(stream);
    };
    calls.set(stream, { path, respond });
  };
  const onFrame = (type: number, flags: number, stream: number, payload: Buffer) => {
    if (type === Frame.headers) {
      decoder.decode(payload, 0, payload.length, fields);
      open(stream, fields.find(({ name }) => name === ':path')?.value ?? '');
    } else if (type === Frame.data && payload.length > 0) {
      const call = calls.get(stream);
      if (call !== undefined) handle(call.path, payload.subarray(messageHeaderBytes), call.respond);
    } else if (type === Frame.reset) calls.delete(stream);
    else if (type === Frame.ping && flags !== ack) setTimeout(() => send(type, ack, 0, payload), pingDelayMs);
    else if (type === Frame.settings && flags !== ack) send(type, ack, 0, empty);
  };
  const onData = (chunk: Buffer) => {
    const bytes = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    let at = 0;
    while (at + frameHeaderBytes <= bytes.length) {
      const end = at + frameHeaderBytes + bytes.readUIntBE(at, 3);
      if (end > bytes.length) break;
      const payload = bytes.subarray(at + frameHeaderBytes, end);
      onFrame(bytes.readUInt8(at + 3), bytes.readUInt8(at + 4), bytes.readUInt32BE(at + 5), payload);
      at = end;
    }
    rest = at === bytes.length ? empty : bytes.subarray(at);
  };
  send(Frame.settings, 0, 0, empty);
  send(Frame.windowUpdate, 0, 0, uint32(windowBytes));
  socket.on('data', onData);
  onData(first.subarray(clientPrefaceText.length));
}
