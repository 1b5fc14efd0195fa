import assert from 'node:assert/strict';
import { test } from 'node:test';
import { scratchDir } from '@quorate/harness';
import { startQuorate } from '../start-quorate.ts';
import { RecordedLog } from '../testing/observations.ts';

test('a member in a worker thread serves, passes on its whole log, and stops gracefully', async () => {
  const [logger, started] = [new RecordedLog(), new AbortController()];
  const flags = { 'shutdown-delay': '1ms' };
  const options = { worker: true, inMemory: true, logger, flags, onFatal: assert.ifError };
  await assert.rejects(startQuorate({ ...options, signal: AbortSignal.abort('cancelled') }), /cancelled/);
  assert.deepEqual(logger.lines, []);
  const member = await startQuorate({ ...options, signal: started.signal });
  try {
    started.abort();
    const client = member.client();
    await client.put('key', 'value');
    assert.deepEqual([(await client.get('key'))?.value, 'member' in member], ['value', false]);
  } finally {
    await member.stop();
  }
  assert.equal(logger.fieldsOf('bootstrap successfully')[0]?.['local-member-id'], member.memberId);
  const counts = ['load balancers', 'closed etcd server', 'missing'].map((text) => logger.fieldsOf(text).length);
  assert.deepEqual(counts, [1, 1, 0]);
});

// A thread has its own copy of every module, like a program after a hot reload.
test('a member in a worker thread cannot use the data directory of a member in the main thread', async () => {
  const dataDir = scratchDir('embed');
  await using _member = await startQuorate({ dataDir });
  const refusal = { code: 'datadir/locked', message: /in use by another member in this process/ };
  await assert.rejects(startQuorate({ dataDir, worker: true }), refusal);
});
