import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findSendQueue } from './send-queue.ts';

test('the table of the kernel shows the queue of an established connection, and whether its peer is away', () => {
  const table = [
    '0: 0100007F:C350 0100007F:01BB 06 00000001:00000000 01:00000014 00000000',
    '1: 0100007F:C350 0100007F:01BB 01 00280000:00000007 01:00000014 00000002',
    '2: 0100007F:C351 0100007F:01BB 01 00000000:00000000 01:00000014 00000003',
  ].join('\n');
  assert.deepEqual(
    [50_000, 50_001, 50_002].map((localPort) => findSendQueue(table, { localPort, remotePort: 443 })),
    [{ bytes: 0x280000, isPeerAway: false }, { bytes: 0, isPeerAway: true }, undefined],
  );
});
