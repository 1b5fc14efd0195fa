import { createSocket } from 'node:dgram';
import { once } from 'node:events';

/** The records of a name. `AAAA` has all eight groups, and `SRV` is `host:port`. */
export type NameRecords = Partial<Record<'A' | 'AAAA' | 'PTR' | 'SRV', string>>;

/** Returns the records of a name, a kind of failure, or undefined if the name does not exist. */
export type Zone = (name: string, type: keyof NameRecords) => NameRecords | 'silent' | 'failure' | undefined;

export interface NameServer {
  readonly port: number;
  /** The names of all queries so far. */
  readonly queries: readonly string[];
  close(): void;
}

const types: Readonly<Record<number, keyof NameRecords>> = { 1: 'A', 12: 'PTR', 28: 'AAAA', 33: 'SRV' };
const word = (value: number): number[] => [value >> 8, value & 0xff];
const labelsOf = (name: string): number[] => [
  ...name.split('.').flatMap((one) => [one.length, ...Buffer.from(one)]),
  0,
];

function dataOf(type: keyof NameRecords, text: string): number[] {
  if (type === 'A') return text.split('.').map(Number);
  if (type === 'AAAA') return text.split(':').flatMap((group) => word(Number.parseInt(group, 16)));
  const [host = '', port] = text.split(':');
  return type === 'PTR' ? labelsOf(host) : [0, 0, 0, 0, ...word(Number(port)), ...labelsOf(host)];
}

/** Serves DNS over UDP (RFC 1035), with at most one record in a response. */
export async function startNameServer(zone: Zone, host = '127.0.0.1', port = 0): Promise<NameServer> {
  const queries: string[] = [];
  const socket = createSocket('udp4', (query, from) => {
    const labels: string[] = [];
    let at = 12;
    for (; query.readUInt8(at) > 0; at += query.readUInt8(at) + 1)
      labels.push(query.toString('latin1', at + 1, at + 1 + query.readUInt8(at)));
    const name = labels.join('.').toLowerCase();
    const typeCode = query.readUInt16BE(at + 1);
    const type = types[typeCode];
    queries.push(name);
    const records = type && zone(name, type);
    if (records === 'silent') return;
    const text = type && typeof records === 'object' ? records[type] : undefined;
    const data = type && text !== undefined ? dataOf(type, text) : undefined;
    const answer = data ? [0xc0, 12, ...word(typeCode), 0, 1, 0, 0, 0, 0, ...word(data.length), ...data] : [];
    const code = records === 'failure' ? 2 : records === undefined ? 3 : 0;
    const header = [...query.subarray(0, 2), 0x85, 0x80 | code, 0, 1, 0, data ? 1 : 0, 0, 0, 0, 0];
    socket.send(Buffer.from([...header, ...query.subarray(12, at + 5), ...answer]), from.port, from.address);
  });
  await once(socket.bind(port, host), 'listening');
  return { port: socket.address().port, queries, close: () => void socket.close() };
}
