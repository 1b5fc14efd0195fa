import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Deferred } from '@quorate/base';
import { noTls } from '@quorate/tls';
import { withClients } from './with-clients.ts';

test('a stop closes the open clients first, unless it is not graceful', async () => {
  for (const [graceful, expected] of [
    [true, ['closed', 'stop']],
    [false, ['stop', 'closed']],
  ] as const) {
    const [events, closing] = [[] as string[], new Deferred()];
    const stop = async () => void events.push('stop');
    // A client connects only for its first request.
    const member = withClients({ memberId: 1n, clusterId: 2n, clientUrls: ['http://127.0.0.1:0'], stop }, noTls);
    const [open, closed] = [member.client(), member.client()];
    await closed.close();
    closed.close = () => assert.fail('the client is closed again');
    const close = open.close;
    open.close = () => closing.promise.then(close).then(() => void events.push('closed'));
    const stopped = member.stop({ graceful });
    setImmediate(() => closing.resolve());
    await stopped;
    assert.deepEqual(events, expected);
  }
});

test('an embedded member shows the id that a repair has given it', () => {
  let id = 1n;
  const running = {
    get memberId() {
      return id;
    },
    clusterId: 2n,
    clientUrls: [],
    stop: async () => {},
  };
  const member = withClients(running, noTls);
  id = 5n;
  assert.equal(member.memberId, 5n);
});
