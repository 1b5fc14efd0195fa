// Many clients sort the same keys by their values at the same time.
import { randomBytes } from 'node:crypto';
import { etcdserverpb, services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import type { GrpcClient } from '@quorate/transport';
import { call } from './calls.ts';
import type { Case, Figure } from './cases.ts';
import { connect } from './loads.ts';
import type { Server } from './servers.ts';

const { SortOrder, SortTarget } = etcdserverpb;
const { Put, Range } = services.KV.methods;
const clientCount = 400;
const keyCount = 200;
const valueBytes = 3000;
const warmUpRuns = 3;
const sort = {
  key: utf8ToBytes('list/'),
  rangeEnd: utf8ToBytes('list0'),
  sortTarget: SortTarget.VALUE,
  sortOrder: SortOrder.DESCEND,
  limit: 5,
};

async function sortAtOnce(server: Server, clients: readonly GrpcClient[], phase: 'fresh' | 'warm'): Promise<Figure[]> {
  const { cpuMs } = server.usage();
  const startMs = performance.now();
  const responses = await Promise.all(clients.map((client) => call(client, Range, sort)));
  const tookMs = performance.now() - startMs;
  if (responses.some(({ kvs }) => kvs.length !== sort.limit)) throw new Error('a sorted range lacks keys');
  return [
    { name: `sorts ${phase} time`, value: tookMs, unit: 'ms', goal: 1 },
    { name: `sorts ${phase} cpu`, value: server.usage().cpuMs - cpuMs, unit: 'ms' },
  ];
}

export const sortCases: readonly Case[] = [
  {
    name: 'sorts',
    meaning: `${clientCount} clients at once get the ${sort.limit} greatest of ${keyCount} values of ${valueBytes} bytes`,
    async run(server) {
      const clients = Array.from({ length: clientCount }, () => connect(server.port));
      try {
        // Each client has connected before the first sort.
        await Promise.all(
          clients.map((client, i) => {
            const value = randomBytes(valueBytes);
            return i < keyCount
              ? call(client, Put, { key: utf8ToBytes(`list/${i}`), value })
              : call(client, Range, { key: sort.key });
          }),
        );
        const fresh = await sortAtOnce(server, clients, 'fresh');
        for (let run = 1; run < warmUpRuns; run++) await sortAtOnce(server, clients, 'warm');
        return [...fresh, ...(await sortAtOnce(server, clients, 'warm'))];
      } finally {
        for (const client of clients) client.close();
      }
    },
  },
];
