import { connect, type Socket } from 'node:net';

/**
 * The first byte of a message. Then follow the length of its payload and a number, each with 4 bytes, and the payload.
 */
export const Type = {
  /** The payload has entries. */
  propose: 0,
  /** The payload has entries, and the number is the commit index. */
  append: 1,
  /** The number is the last durable index. */
  appended: 2,
  /** The number of these four identifies a read. */
  readIndex: 3,
  heartbeat: 4,
  heartbeatResponse: 5,
  readIndexResponse: 6,
} as const;

export type OnMessage = (type: number, number: number, payload: Buffer) => void;

const headerBytes = 9;
const empty = Buffer.alloc(0);

export function send(socket: Socket, type: number, number: number, entries: readonly Buffer[] = []): void {
  const message = Buffer.concat([Buffer.allocUnsafe(headerBytes), ...entries]);
  message[0] = type;
  message.writeUInt32BE(message.length - headerBytes, 1);
  message.writeUInt32BE(number, 5);
  socket.write(message);
}

/** Receives the messages of the member at `port`, as soon as it listens. @param own tells it who asks */
export function receiveFrom(port: number, own: number, onMessage: OnMessage): void {
  let rest: Buffer = empty;
  const callback = (length: number, buffer: Uint8Array) => {
    const bytes = Buffer.concat([rest, buffer.subarray(0, length)]);
    let at = 0;
    while (at + headerBytes <= bytes.length) {
      const end = at + headerBytes + bytes.readUInt32BE(at + 1);
      if (end > bytes.length) break;
      onMessage(bytes.readUInt8(at), bytes.readUInt32BE(at + 5), bytes.subarray(at + headerBytes, end));
      at = end;
    }
    rest = at === bytes.length ? empty : bytes.subarray(at);
    return true;
  };
  const socket = connect({ host: '127.0.0.1', port, onread: { buffer: Buffer.allocUnsafe(128 * 1024), callback } });
  socket.on('error', () => setTimeout(() => receiveFrom(port, own, onMessage), 10));
  socket.write(Uint8Array.of(own));
}
