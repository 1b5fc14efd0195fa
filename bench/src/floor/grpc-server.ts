import type { Socket } from 'node:net';
import { clientPrefaceText, type HeaderField, HpackDecoder } from '@quorate/transport';

/** Sends a message of a call. The last one ends it with the status OK. */
export type Respond = (message: Uint8Array, isLast: boolean) => void;
export type Handler = (path: string, parts: readonly Buffer[], respond: Respond) => void;

const Frame = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, windowUpdate: 8 } as const;
const endStream = 1;
const ack = 1;
const endHeaders = 4;
const frameHeaderBytes = 9;
const messageHeaderBytes = 5;
/** The loads send only bandwidth pings, which Quorate also holds this long. */
const pingDelayMs = 1000;
const windowBytes = 2 ** 30;
const firstWindowBytes = 65_535;
const windowSetting = 4;
const frameBytesMax = 16_384;
const responseHeaders = Buffer.from('\x88\x0f\x10\x10application/grpc', 'latin1');
const trailers = Buffer.from('\x00\x0bgrpc-status\x010', 'latin1');
const empty = Buffer.alloc(0);

const uint32 = (value: number): Buffer => Buffer.from(Uint32Array.of(value).buffer).swap32();

interface Call {
  readonly path: string;
  readonly respond: Respond;
  readonly unsent: Buffer[];
  readonly received: Buffer[];
  missingBytes: number;
  window: number;
  isLast: boolean;
}

/** Serves gRPC to a client that begins each message in a new frame. Nothing is checked. */
export function serveGrpc(socket: Socket, first: Buffer, handle: Handler): void {
  const decoder = new HpackDecoder(4096, Infinity);
  const fields: HeaderField[] = [];
  const calls = new Map<number, Call>();
  const windows = { connection: firstWindowBytes, stream: firstWindowBytes };
  let receivedBytes = 0;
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
  const sendData = (call: Call, stream: number) => {
    for (let data = call.unsent[0]; data !== undefined; data = call.unsent[0]) {
      const length = Math.min(data.length, frameBytesMax, windows.connection, windows.stream + call.window);
      if (length <= 0) return;
      send(Frame.data, 0, stream, data.subarray(0, length));
      windows.connection -= length;
      call.window -= length;
      if (length === data.length) call.unsent.shift();
      else call.unsent[0] = data.subarray(length);
    }
    if (call.isLast && calls.delete(stream)) send(Frame.headers, endHeaders | endStream, stream, trailers);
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
      call.unsent.push(data);
      call.isLast = isLast;
      sendData(call, stream);
    };
    const call: Call = { path, respond, unsent: [], received: [], missingBytes: 0, window: 0, isLast: false };
    calls.set(stream, call);
  };
  const receive = (call: Call, payload: Buffer) => {
    if (call.missingBytes === 0) call.missingBytes = messageHeaderBytes + payload.readUInt32BE(1);
    call.missingBytes -= payload.length;
    call.received.push(call.received.length === 0 ? payload.subarray(messageHeaderBytes) : payload);
    if (call.missingBytes === 0) handle(call.path, call.received.splice(0), call.respond);
    receivedBytes += payload.length;
    if (receivedBytes < windowBytes / 2) return;
    send(Frame.windowUpdate, 0, 0, uint32(receivedBytes));
    receivedBytes = 0;
  };
  const onFrame = (type: number, flags: number, stream: number, payload: Buffer) => {
    const call = calls.get(stream);
    if (type === Frame.headers) {
      decoder.decode(payload, 0, payload.length, fields);
      open(stream, fields.find(({ name }) => name === ':path')?.value ?? '');
    } else if (type === Frame.data && payload.length > 0 && call !== undefined) receive(call, payload);
    else if (type === Frame.reset) calls.delete(stream);
    else if (type === Frame.ping && flags !== ack) setTimeout(() => send(type, ack, 0, payload), pingDelayMs);
    else if (type === Frame.settings && flags !== ack) {
      if (payload[1] === windowSetting) windows.stream = payload.readUInt32BE(2);
      send(type, ack, 0, empty);
    } else if (type === Frame.windowUpdate) {
      if (stream === 0) windows.connection += payload.readUInt32BE();
      else if (call !== undefined) call.window += payload.readUInt32BE();
      calls.forEach(sendData);
    }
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
  send(Frame.settings, 0, 0, Buffer.concat([Uint8Array.of(0, windowSetting), uint32(windowBytes)]));
  send(Frame.windowUpdate, 0, 0, uint32(windowBytes));
  socket.on('data', onData);
  onData(first.subarray(clientPrefaceText.length));
}
