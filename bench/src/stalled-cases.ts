// An operator compacts and defragments beside a client that reads slowly or not at all.
import { setTimeout } from 'node:timers/promises';
import { etcdserverpb, services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import type { GrpcClient } from '@quorate/transport';
import { call, openStream } from './calls.ts';
import type { Case, Figure } from './cases.ts';
import { connect, runCalls } from './loads.ts';
import type { Server } from './servers.ts';

const { Put, Compact, Range, RangeStream } = services.KV.methods;
const { Defragment } = services.Maintenance.methods;
const range = { key: utf8ToBytes('k'), rangeEnd: utf8ToBytes('l') };
const keys = 2000;
const value = new Uint8Array(20_000).fill(0x78);

function putAll(client: GrpcClient): Promise<void> {
  return runCalls(keys, 16, (i, done) => {
    const request = Put.request.create({ key: utf8ToBytes(`k${i}`), value });
    client.unaryCallback(Put.path, Put.request.encode(request), {}, done);
  });
}

/** Each of these resolves when the server has begun to respond. */
const readers: Record<string, (client: GrpcClient) => Promise<void>> = {
  'no reader': async () => {},
  'frozen watcher': (client) =>
    new Promise((resolve) => {
      const { stream, send } = openStream(client, services.Watch.methods.Watch, () => resolve(stream.pause()));
      send({ createRequest: etcdserverpb.WatchCreateRequest.create(range) });
    }),
  'slow RangeStream': (client) =>
    new Promise((resolve) => {
      const { stream, send } = openStream(client, RangeStream, () => {
        resolve(stream.pause());
        void setTimeout(1000).then(() => stream.resume());
      });
      send(range);
      stream.end();
    }),
};

async function measure(server: Server): Promise<Figure[]> {
  const client = connect(server.port);
  const figures: Figure[] = [];
  await putAll(client);
  for (const [name, openReader] of Object.entries(readers)) {
    for (const physical of [true, false]) {
      const reader = connect(server.port);
      await openReader(reader);
      await putAll(client);
      const { header } = await call(client, Range, { key: range.key });
      const startMs = performance.now();
      await call(client, Compact, { revision: header?.revision ?? 0, physical });
      if (!physical) await call(client, Defragment, {});
      figures.push({
        name: `${name}: ${physical ? 'physical' : 'defrag'}`,
        unit: 'ms',
        value: performance.now() - startMs,
      });
      reader.close();
    }
  }
  client.close();
  return figures;
}

export const stalledCases: readonly Case[] = [
  {
    name: 'stalled-readers',
    meaning: 'a physical compaction of 40 MB, or a compaction and a defragmentation, beside a client that is behind',
    run: measure,
  },
];
