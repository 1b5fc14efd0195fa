import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Gateway } from './gateway.ts';
import { watch } from './watch.ts';

/**
 * Watches a prefix on a server that sends the change of revision 5 to each watch.
 * @param checks the responses to the checks of the permission, the first of which precedes the watch
 * @returns the calls and the deliveries in their order, up to the first delivery or error
 */
async function eventsWith(checks: Response[]): Promise<string[]> {
  const events: string[] = [];
  const fetch: typeof globalThis.fetch = async (path) => {
    events.push(String(path));
    const result = { events: [{ kv: { key: btoa('a'), mod_revision: '5' } }] };
    return path === 'watch' ? Response.json({ result }) : (checks.shift() ?? assert.fail('no check is left'));
  };
  const controller = new AbortController();
  await watch(new Gateway({ fetch, baseUrl: '', login: async () => void events.push('login') }), 'a', {
    signal: controller.signal,
    onChanges() {
      events.push('delivery');
      controller.abort();
    },
  }).catch(({ kind }) => events.push(kind));
  return events;
}

const allowedAt = (revision: number) => Response.json({ header: { revision: String(revision) } });
const failure = (code: number, text: string) =>
  Response.json({ code, message: `etcdserver: ${text}` }, { status: 400 });
const round = ['kv/txn', 'watch', 'kv/txn'];

test('a watch delivers no change after the user has lost the permission', async () => {
  assert.deepEqual(await eventsWith([allowedAt(4), failure(7, 'permission denied')]), [...round, 'permission']);
});

test('a watch delivers a change after a new login if the token has expired', async () => {
  const checks = [allowedAt(4), failure(16, 'invalid auth token'), allowedAt(5), allowedAt(5)];
  assert.deepEqual(await eventsWith(checks), [...round, 'login', ...round, 'delivery']);
});

test('a check by a member that lags behind the change does not count', async () => {
  assert.deepEqual(await eventsWith([4, 4, 5, 5].map(allowedAt)), [...round, ...round, 'delivery']);
});

test('a server that rejects all transactions above its quota checks the permission with a range', async () => {
  const checks = [4, 5].flatMap((revision) => [failure(8, 'mvcc: database space exceeded'), allowedAt(revision)]);
  assert.deepEqual(await eventsWith(checks), ['kv/txn', 'kv/range', 'watch', 'kv/txn', 'kv/range', 'delivery']);
});
