import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Admission, gatedHandler } from './instance-gate.ts';
import { supportsStreams } from './protocol/headers.ts';

/** The test names the verdict of the gate in place of an instance. */
const handler = gatedHandler(
  { handle: async () => ({ kind: 'whole', status: 204, headers: {}, body: '' }) },
  { text: () => undefined, check: (text) => text as Admission },
);

async function request(path: string, verdict?: Admission) {
  const header = (name: string) => (name === 'x-replica-instance' ? verdict : undefined);
  const body = (async function* () {})();
  const response = await handler.handle({ method: 'POST', path, remote: '', header, body });
  assert.equal(response.kind, 'whole');
  return response;
}

test('another instance gets no data, but may find out who this member is', async () => {
  for (const path of ['/raft', '/raft/snapshot', '/raft/stream/message/1', '/members/hashkv', '/leases']) {
    const responses = await Promise.all(
      [undefined, 'later', 'refused'].map((each) => request(path, each as Admission)),
    );
    assert.deepEqual(
      responses.map(({ status }) => status),
      [204, 503, 412],
      path,
    );
  }
  for (const path of ['/members', '/quorate/instance']) assert.equal((await request(path, 'refused')).status, 204);
});

test('the reader of a stream takes a rejection for no problem of versions', async () => {
  const { headers } = await request('/raft/stream/message/1', 'later');
  assert.ok(supportsStreams(() => headers['X-Server-Version'], '3.7.0'));
});
