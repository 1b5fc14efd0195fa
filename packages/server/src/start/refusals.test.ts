import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { services } from '@quorate/api';
import { type LogFields, limitRemedies, noMetrics, Refusals, silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { call, startWithClient } from '../testing/member-client.ts';
import { PendingListener } from './pending-listener.ts';

function recordRefusals() {
  const lines: string[] = [];
  const warn = (_: string, { client, remedy }: LogFields = {}) => {
    if (remedy !== undefined) lines.push(`${String(client).replace(/:\d+$/, '')} ${remedy}`);
  };
  return { lines, logger: { ...silentLogger, warn } };
}

test('a member counts each refused request, and logs the client and the remedy', async (t) => {
  const { lines, logger } = recordRefusals();
  const { member, client } = await startWithClient(t, { logger, memoryLimit: '128MiB' });
  const put = { key: Uint8Array.of(1), value: new Uint8Array(1_600_000) };
  for (let i = 0; i < 2; i++) await assert.rejects(call(client, services.KV.methods.Put, put));
  await assert.rejects(call(client, services.KV.methods.Put, {}));
  const url = `${member.clientUrls[0]}/metrics`;
  // The reset of the connection may overtake the response.
  await fetch(url, { headers: { long: 'x'.repeat(70_000) } }).catch(() => {});
  assert.deepEqual((await (await fetch(url)).text()).match(/(?<=^quorate_limit_refusals_total).* [1-9]$/gm)?.sort(), [
    '{limit="header-size"} 1',
    '{limit="request-size"} 2',
  ]);
  assert.deepEqual(lines, [`127.0.0.1 ${limitRemedies['request-size']}`, `127.0.0.1 ${limitRemedies['header-size']}`]);
});

test('a listener reports the connections that it closes at its limits', async (t) => {
  const { lines, logger } = recordRefusals();
  const refusals = new Refusals({ clock: new ManualClock(), logger, metrics: noMetrics });
  for (const limits of [{ connectionsMax: 1 }, { pendingMax: 1, pendingKeptMs: 0 }]) {
    const listener = await PendingListener.bind({ host: '127.0.0.1' }, limits, refusals);
    t.after(() => listener.close());
    await Promise.race([1, 2].map(() => once(connect(listener.port, '127.0.0.1').resume(), 'close')));
  }
  assert.deepEqual(lines, [`127.0.0.1 ${limitRemedies.connections}`, `127.0.0.1 ${limitRemedies['idle-connections']}`]);
});
