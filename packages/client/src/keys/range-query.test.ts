import assert from 'node:assert/strict';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { statusOf, track } from '../testing/scripted-members.ts';
import { ScriptedStore } from '../testing/scripted-store.ts';
import type { RangeOptions } from './range-query.ts';

const { Range } = services.KV.methods;

/** The store is at revision 201. `read` returns the outcome, and the requests as `limit@revision`. */
function setUp(value = '') {
  const store = new ScriptedStore();
  for (let i = 100; i < 300; i++) store.put(`k${i}`, i < 110 ? value : '');
  const read = async (options?: RangeOptions) => {
    const outcome = track(store.client.range({ prefix: 'k' }, options).toArray());
    await store.advance();
    const requests = store.of(Range).flatMap((one) => one.requests.splice(0));
    return [outcome.value?.length ?? outcome.state, ...requests.map(({ limit, revision }) => `${limit}@${revision}`)];
  };
  return { store, read };
}

test('pages grow with small values, stay at one revision, and are used only in the order of the keys', async () => {
  const { read } = setUp();
  assert.deepEqual(await read(), [200, '10@0', '160@201', '2560@201']);
  assert.deepEqual(await read({ limit: 11, sortBy: 'key', revision: 150 }), [11, '10@150', '1@150']);
  assert.deepEqual(await read({ limit: 100, pageSize: 50 }), [100, '50@0', '50@201']);
  assert.deepEqual(await read({ limit: 20, order: 'descending' }), [20, '20@0']);
  assert.deepEqual(await read({ sortBy: 'createRevision' }), [200, '0@0']);
  for (const name of ['minModRevision', 'maxModRevision', 'minCreateRevision', 'maxCreateRevision'])
    assert.deepEqual(await read({ [name]: name.startsWith('min') ? 1 : 999 }), [200, '0@0']);
  assert.deepEqual(await setUp('v'.repeat(20_000)).read({ limit: 100 }), [100, '10@0', '52@201', '38@201']);
});

test('`toArray` reads up to three times after compactions, unless the program has chosen the revision', async () => {
  const { store, read } = setUp();
  const page = { header: { revision: 9 }, kvs: [...store.keys.values()].slice(0, 1), more: true };
  store.handle(Range, ({ revision }) => (revision === 0 ? page : statusOf('ErrGRPCCompacted')));
  assert.deepEqual(await read(), ['CompactedError', '10@0', '16@9', '10@0', '16@9', '10@0', '16@9']);
  assert.deepEqual(await read({ revision: 1 }), ['CompactedError', '10@1']);
  store.handle(Range, () => statusOf('ErrGRPCPermissionDenied'));
  assert.deepEqual(await read(), ['PermissionDeniedError', '10@0']);
});

test('a page that is too large is read again with fewer keys, down to one key', async () => {
  const { store, read } = setUp();
  store.handle(Range, () => statusOf('ResponseTooLarge'));
  assert.deepEqual((await read({ pageSize: 32 })).slice(1), ['32@0', '2@0', '1@0']);
  assert.deepEqual((await read({ limit: 32, order: 'descending' })).slice(1), ['32@0']);
});

test('an iteration ends within a page at its signal, and a program can leave it during a request', async () => {
  const [{ store }, controller] = [setUp(), new AbortController()];
  const entries = store.client.range({ from: '' }, { signal: controller.signal })[Symbol.asyncIterator]();
  assert.equal((await store.run(entries.next())).value.key, 'k100');
  controller.abort();
  await assert.rejects(entries.next(), { name: 'AbortError' });
  store.handle(Range, () => undefined);
  const pages = store.client.range({ prefix: 'k' }).pages();
  const [page] = await store.run(Promise.all([pages.next(), pages.return()]));
  assert.equal(page.done, true);
});
