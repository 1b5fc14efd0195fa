// Watchers resume from different revisions, as after a restart of their member.
import { setTimeout } from 'node:timers/promises';
import { etcdserverpb, services } from '@quorate/api';
import { Deferred, utf8ToBytes } from '@quorate/base';
import type { GrpcClient } from '@quorate/transport';
import { call, openStream } from './calls.ts';
import type { Case, Figure } from './cases.ts';
import { connect, runCalls } from './loads.ts';
import { type Server, startServer } from './servers.ts';

const { PutRequest, RequestOp, TxnRequest, WatchCreateRequest } = etcdserverpb;
const { Put, Txn } = services.KV.methods;
const revisions = 12_000;
const wideRevisions = 100;
const putsPerRevision = 10;
const prefixCount = 200;
const value = new Uint8Array(500).fill(0x78);

interface Shape {
  readonly name: string;
  readonly watchers: number;
  /** Each watcher has a 200th of the history. Otherwise it has only the new event. */
  readonly isBusy?: boolean;
  /** The prefix of the watchers has too many keys for the search in the index that each new watcher makes. */
  readonly isWide?: boolean;
  readonly sharesStream?: boolean;
  readonly followsStart?: boolean;
  /** The watchers arrive one after the other during this time. */
  readonly arrivalMs?: number;
}

const shapes: readonly Shape[] = [
  { name: '200 after a start', watchers: 200, followsStart: true },
  { name: '10', watchers: 10 },
  { name: '200', watchers: 200 },
  { name: '5000', watchers: 5000 },
  { name: '200 wide after a start', watchers: 200, isWide: true, followsStart: true },
  { name: '200 wide', watchers: 200, isWide: true },
  { name: '5000 wide', watchers: 5000, isWide: true },
  { name: '200 wide within 2 s', watchers: 200, isWide: true, arrivalMs: 2000 },
  { name: '200 busy', watchers: 200, isBusy: true },
  { name: '200 busy, 1 stream', watchers: 200, isBusy: true, sharesStream: true },
  { name: '200 busy after a start', watchers: 200, isBusy: true, followsStart: true },
];

async function writeHistory(client: GrpcClient): Promise<void> {
  const write = (count: number, keyOf: (revision: number, put: number) => string) =>
    runCalls(count, 64, (i, done) => {
      const success = Array.from({ length: putsPerRevision }, (_, k) =>
        RequestOp.create({ requestPut: PutRequest.create({ key: utf8ToBytes(keyOf(i, k)), value }) }),
      );
      client.unaryCallback(Txn.path, TxnRequest.encode(TxnRequest.create({ success })), {}, done);
    });
  await write(wideRevisions, (i, k) => `wide/${i}/${k}`);
  await write(revisions, (i, k) => `${(i * putsPerRevision + k) % prefixCount}/${i % 300}`);
}

/** Measures the time from the last watcher's request until all watchers have the event that was written before them. */
async function resume(server: Server, shape: Shape): Promise<Figure[]> {
  const { name, watchers, isBusy = false, isWide = false, sharesStream = false, arrivalMs = 0 } = shape;
  const clients = Array.from({ length: 10 }, () => connect(server.port));
  const prefixes = isBusy ? Array.from({ length: prefixCount }, (_, i) => `${i}`) : [isWide ? 'wide' : `quiet ${name}`];
  let newRevision = Number.POSITIVE_INFINITY;
  for (const [i, prefix] of prefixes.entries()) {
    const { header } = await call(clients[i % clients.length] as GrpcClient, Put, {
      key: utf8ToBytes(`${prefix}/new`),
    });
    newRevision = Math.min(newRevision, header?.revision ?? 0);
  }
  const complete = new Deferred();
  let missing = watchers;
  const open = (i: number) =>
    openStream(clients[i % clients.length] as GrpcClient, services.Watch.methods.Watch, ({ events }) => {
      if ((events.at(-1)?.kv?.modRevision ?? 0) >= newRevision && --missing === 0) complete.resolve();
    });
  const shared = sharesStream ? open(0) : undefined;
  const { cpuMs } = server.usage();
  for (let i = 0; i < watchers; i++) {
    const prefix = prefixes[i % prefixes.length] as string;
    const [key, rangeEnd] = [utf8ToBytes(`${prefix}/`), utf8ToBytes(`${prefix}0`)];
    if (arrivalMs > 0) await setTimeout(arrivalMs / watchers);
    const startRevision = 2 + wideRevisions + ((i * 7919) % revisions);
    (shared ?? open(i)).send({ createRequest: WatchCreateRequest.create({ key, rangeEnd, startRevision }) });
  }
  const startMs = performance.now();
  await complete.promise;
  const figures: Figure[] = [
    { name: `resume ${name}: next event`, unit: 'ms', value: performance.now() - startMs, goal: 1 },
    { name: `resume ${name}: processor`, unit: 'ms', value: server.usage().cpuMs - cpuMs, goal: 1 },
  ];
  for (const client of clients) client.close();
  return figures;
}

export const resumeCases: readonly Case[] = [
  {
    name: 'resume',
    meaning: 'watchers resume from different points of a history of 12,000 revisions with ten puts of 500 bytes each',
    async runKind(kind) {
      let server = await startServer(kind, { isSecure: false });
      try {
        const client = connect(server.port);
        await writeHistory(client).finally(() => client.close());
        const figures: Figure[] = [];
        for (const shape of shapes) {
          if (shape.followsStart) server = await server.restart();
          // The server ends its start or the streams of the previous shape, and collects its garbage.
          await setTimeout(1000);
          figures.push(...(await resume(server, shape)));
        }
        return figures;
      } finally {
        await server.stop();
      }
    },
  },
];
