import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Gateway } from './gateway.ts';

/** The member serves local reads, and responds in this way to all other calls. */
function gatewayWith(respond: () => Promise<Response>): Gateway {
  return new Gateway({
    baseUrl: '',
    login: () => assert.fail(),
    fetch: async (_, init) => (JSON.parse(String(init?.body)).serializable ? Response.json({ count: '1' }) : respond()),
  });
}
const rejection = (message: string) => async () => Response.json({ code: 14, message }, { status: 503 });

test('a read returns local data if the member has no leader, and a write is then not sent', async () => {
  let calls = 0;
  const gateway = gatewayWith(() => {
    calls++;
    return rejection('etcdserver: no leader')();
  });
  assert.deepEqual(await gateway.call('kv/range', { key: '' }), { count: '1' });
  await assert.rejects(gateway.call('kv/txn', {}), { kind: 'noLeader' });
  assert.deepEqual([gateway.service.value, calls], ['local', 1]);
});

test('a waiting read returns local data as soon as the loss of the quorum is known', async () => {
  const gateway = gatewayWith(() => new Promise(() => {}));
  const reading = gateway.call('kv/range', { key: '' });
  gateway.service.value = 'local';
  assert.deepEqual(await reading, { count: '1' });
});

test('a read that fails for another reason returns no local data', async () => {
  const gateway = gatewayWith(rejection('etcdserver: server stopped'));
  await assert.rejects(gateway.call('kv/range', { key: '' }), /server stopped/);
  assert.equal(gateway.service.value, 'full');
});

test('the page asks for the secret link only if the command demands the link', async () => {
  for (const needsLink of [true, false]) {
    const gateway = gatewayWith(async () => Response.json({ code: 7, message: 'no', needsLink }, { status: 403 }));
    await assert.rejects(gateway.call('kv/txn', {}));
    assert.equal(gateway.needsLink.value, needsLink);
  }
});
