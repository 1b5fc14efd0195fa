import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { type TestContext, test } from 'node:test';
import { etcdserverpb, GrpcStatus, services } from '@quorate/api';
import { type LogFields, silentLogger, utf8ToBytes } from '@quorate/base';
import { connect as connectClient } from '@quorate/client';
import { call, clientOf, startWithClient } from '../testing/member-client.ts';

const { Compact, DeleteRange, Put, Range, RangeStream, Txn } = services.KV.methods;
const { Defragment, Status } = services.Maintenance.methods;
const { RequestOp, PutRequest, WatchRequest, WatchCreateRequest } = etcdserverpb;
const quotaBytes = 24 * 2 ** 20;
const rangeOf = (prefix: string) => ({ key: utf8ToBytes(`${prefix}/`), rangeEnd: utf8ToBytes(`${prefix}0`) });

async function start(t: TestContext, quota = quotaBytes) {
  const warnings: (readonly [string, LogFields | undefined])[] = [];
  const logger = { ...silentLogger, warn: (text: string, fields?: LogFields) => void warnings.push([text, fields]) };
  const { member, client } = await startWithClient(t, {
    logger,
    flags: { 'quota-backend-bytes': quota, 'auto-compaction-retention': 0 },
  });
  const fill = async (prefix: string, batches: number, valueBytes: number) => {
    for (let batch = 0; batch < batches; batch++) {
      const putOf = (i: number) => ({ key: utf8ToBytes(`${prefix}/${batch}-${i}`), value: new Uint8Array(valueBytes) });
      const success = Array.from({ length: 100 }, (_, i) =>
        RequestOp.create({ requestPut: PutRequest.create(putOf(i)) }),
      );
      await call(client, Txn, { success });
    }
  };
  const put = async (key: string, bytes = 1) =>
    (await call(client, Put, { key: utf8ToBytes(key), value: new Uint8Array(bytes) })).header?.revision ?? 0;
  /** Writes four times the quota as fast as it can, with a compaction after each 2 MB. */
  const churn = async () => {
    for (let i = 1; i * 200_000 < 4 * quotaBytes; i++) {
      const revision = await put('state', 200_000);
      if (i % 10 === 0) await call(client, Compact, { revision });
    }
    assert.ok((await call(client, Status, {})).dbSize < quotaBytes);
  };
  /** Opens a call that reads nothing until its stream is resumed. */
  const openPaused = async (path: string, request: Uint8Array) => {
    const session = connect(member.clientUrls[0] as string).on('error', () => {});
    t.after(() => session.destroy());
    const stream = session.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' });
    stream.on('error', () => {}).end(Buffer.concat([Uint8Array.of(0, 0, 0, 0, request.length), request]));
    await once(stream, 'response');
    return stream;
  };
  const openStalledWatch = (key: string) => {
    const createRequest = WatchCreateRequest.create({ key: utf8ToBytes(key) });
    return openPaused(services.Watch.methods.Watch.path, WatchRequest.encode(WatchRequest.create({ createRequest })));
  };
  return { member, client, warnings, fill, put, churn, openPaused, openStalledWatch };
}

test('forty clients that keep listing do not let the compacted history fill the quota', async (t) => {
  const { member, fill, churn } = await start(t);
  await fill('list', 20, 300);
  const request = Range.request.encode(Range.request.create(rangeOf('list')));
  let isOver = false;
  const listers = Array.from({ length: 40 }, async () => {
    const client = clientOf(member);
    t.after(() => client.close());
    while (!isOver)
      await client.unary(Range.path, request).catch(({ code }) => assert.equal(code, GrpcStatus.Unavailable));
  });
  await churn().finally(() => {
    isOver = true;
  });
  await Promise.all(listers);
});

test('a slow reader ends with an error that clients repeat before the quota is full, and the log names it', async (t) => {
  const { warnings, fill, churn, openPaused } = await start(t);
  await fill('list', 5, 8000);
  const stream = await openPaused(RangeStream.path, Range.request.encode(Range.request.create(rangeOf('list'))));
  const ended = once(stream, 'trailers');
  await churn();
  stream.resume();
  const [trailers] = await ended;
  assert.equal(Number(trailers['grpc-status']), GrpcStatus.Unavailable);
  const named = warnings.find(([, fields]) => fields?.method === RangeStream.path);
  assert.match(String(named?.[1]?.remote), /^127\.0\.0\.1:\d+$/);
});

test('a stalled watcher does not let the compacted history fill the quota', async (t) => {
  const { churn, openStalledWatch } = await start(t);
  await openStalledWatch('state');
  await churn();
});

test('a defragmentation directly after a compaction frees its space, also beside a stalled watcher', async (t) => {
  const { client, put, openStalledWatch } = await start(t);
  await openStalledWatch('state');
  for (let i = 0; i < 50; i++) await put('state', 200_000);
  await call(client, Compact, { revision: await put('state') });
  await call(client, Defragment, {});
  assert.ok((await call(client, Status, {})).dbSize < 1_000_000);
});

test('a large delete and a compaction cancel no watcher that was up to date', async (t) => {
  const { member, client, fill, put } = await start(t, 0);
  await fill('jobs', 50, 2000);
  const watching = connectClient(member.clientUrls[0] as string);
  t.after(() => watching.close());
  const events = (count: number, ...args: Parameters<typeof watching.watch>) => {
    const watch = watching.watch(...args);
    return (async () => {
      let left = count;
      for await (const _ of watch) if (--left === 0) break;
    })();
  };
  const watches = [events(1, 'config'), events(5000, { prefix: 'jobs/' })];
  // The client delays this write until the member has created the watches.
  await watching.put('started', '');
  await call(client, DeleteRange, rangeOf('jobs'));
  await call(client, Compact, { revision: await put('cleaned') });
  await put('config');
  await Promise.all(watches);
});
