// Answers queries for addresses and for the names of addresses, as the DNS of Kubernetes does.
import { createSocket } from 'node:dgram';
import { once } from 'node:events';

export const dnsAddress = '10.244.0.1';
export const domain = 'default.svc.cluster.local';
export const resolverSettings = `nameserver ${dnsAddress}\nsearch ${domain} svc.cluster.local cluster.local\noptions ndots:5\n`;

const headerBytes = 12;
const types = { address: 1, pointer: 12 };
const noSuchName = 3;

const encodeName = (name: string) => [...name.split('.').flatMap((label) => [label.length, ...Buffer.from(label)]), 0];
const reverseName = (address: string) => `${address.split('.').reverse().join('.')}.in-addr.arpa`;

export class Dns {
  readonly records = new Set<{ name: string; address: string }>();
  /** Counts the queries for the name of a pod that had no record. */
  misses = 0;

  async listen(): Promise<void> {
    const socket = createSocket('udp4');
    socket.on('message', (query, { port, address }) => socket.send(this.answer(query), port, address, () => {}));
    await once(socket.bind(53, dnsAddress), 'listening');
  }

  /**
   * The layouts are those of RFC 1035:
   *
   *     message   id (2) | flags (2) | numbers of questions, answers, authorities, additions (2 each) | question | answers
   *     question  name | type (2) | class (2)
   *     answer    pointer to the name (2) | type (2) | class (2) | time to live (4) | length (2) | data
   */
  private answer(query: Buffer): Buffer {
    const labels = [];
    let at = headerBytes;
    for (let length = query.readUInt8(at); length > 0; at += 1 + length, length = query.readUInt8(at))
      labels.push(query.toString('latin1', at + 1, at + 1 + length));
    const asked = labels.join('.').toLowerCase();
    const type = query.readUInt16BE(at + 1);
    const found = [...this.records].flatMap(({ name, address }) => {
      if (asked === name) return [{ type: types.address, data: address.split('.').map(Number) }];
      return asked === reverseName(address) ? [{ type: types.pointer, data: encodeName(name) }] : [];
    });
    if (found.length === 0 && /^[^.]+-\d+\.[^.]+\.$/.test(asked.replace(domain, ''))) this.misses++;
    const answers = found
      .filter((record) => record.type === type)
      .map(({ data }) => [0xc0, headerBytes, 0, type, 0, 1, 0, 0, 0, 5, 0, data.length, ...data]);
    const flags = [0x85, 0x80 | (found.length === 0 ? noSuchName : 0)];
    const counts = [0, 1, 0, answers.length, 0, 0, 0, 0];
    const question = query.subarray(headerBytes, at + 5);
    return Buffer.from([...query.subarray(0, 2), ...flags, ...counts, ...question, ...answers.flat()]);
  }
}
