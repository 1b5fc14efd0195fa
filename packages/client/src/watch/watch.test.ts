import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, mvccpb } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { double } from '@quorate/base/testing';
import { Cancellation } from '@quorate/transport';
import type { ClientParts } from '../client-parts.ts';
import { Beginnings } from '../connection/beginnings.ts';
import { text } from '../keys/codecs.ts';
import { KeyValueReader } from '../keys/key-value.ts';
import { rootNamespace } from '../keys/namespace.ts';
import type { KeyEvent } from './key-event.ts';
import { Watch, type WatchOptions } from './watch.ts';
import type { MultiplexedWatch } from './watch-multiplexer.ts';

const { WatchResponse } = etcdserverpb;

/** A watch whose server is the test. */
function setUp(options: WatchOptions = {}) {
  const requests: number[] = [];
  const attached = new Set<MultiplexedWatch>();
  const watches = {
    add(watch: MultiplexedWatch) {
      attached.add(watch);
      requests.push(watch.createRequest().startRevision);
    },
    remove: (watch: MultiplexedWatch) => attached.delete(watch),
  };
  const parts = double<ClientParts>({
    watches,
    beginnings: new Beginnings(),
    closing: new Cancellation(),
    caller: { parts: { balancer: {} } },
  });
  const watch = new Watch<KeyEvent>(parts, new KeyValueReader<unknown>(rootNamespace, text), 'a', options);
  const send = (revisions: readonly number[], { fragment = false, size = 10 } = {}) => {
    const key = utf8ToBytes('a');
    const events = revisions.map((modRevision) =>
      mvccpb.Event.create({ kv: mvccpb.KeyValue.create({ key, modRevision, value: key }) }),
    );
    watch.onEvents(WatchResponse.create({ events, fragment }), size);
  };
  return { watch, requests, attached, send };
}

test('a revision that arrives in parts is reported as a whole', async () => {
  const { watch, send } = setUp({ fromRevision: 5 });
  watch.onCreated(9);
  const batches = watch.batches();
  send([5, 6, 6], { fragment: true });
  send([6], { fragment: true });
  send([6, 7]);
  const found = [];
  for (let i = 0; i < 2; i++) {
    const { value } = await batches.next();
    found.push([value?.revision, value?.events.map(({ revision }) => revision)]);
  }
  assert.deepEqual(found, [
    [5, [5]],
    [7, [6, 6, 6, 6, 7]],
  ]);
});

test('a watch that the program does not read pauses at the server, and continues after what was read', async () => {
  const { watch, send, attached, requests } = setUp({ fromRevision: 1 });
  watch.onCreated(0);
  send([1], { size: 600_000 });
  assert.equal(attached.size, 1);
  send([2], { size: 600_000 });
  assert.equal(attached.size, 0);
  const events = watch[Symbol.asyncIterator]();
  await events.next();
  assert.equal(attached.size, 0);
  await events.next();
  assert.deepEqual([attached.size, requests], [1, [1, 3]]);
});

test('progress reaches a program that waits, and changes the revision of one that does not', async () => {
  const { watch } = setUp({ fromRevision: 3 });
  watch.onCreated(2);
  const batches = watch.batches();
  const next = batches.next();
  watch.onProgress(8);
  assert.deepEqual((await next).value, { events: [], revision: 8, isPartOfSnapshot: false, size: 0 });
  watch.onProgress(9);
  watch.onProgress(12);
  assert.equal((await batches.next()).value?.revision, 12);
  assert.equal(watch.revision, 12);
});

test('a signal that is already aborted ends a watch at once', async () => {
  const { watch, requests } = setUp({ signal: AbortSignal.abort(new Error('over')) });
  await assert.rejects(watch[Symbol.asyncIterator]().next(), /over/);
  assert.deepEqual(requests, []);
});
