import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Metrics, noMetrics } from '@quorate/base';
import { senderOf } from '../protocol/headers.ts';
import { PeerMetrics, strangersMax } from './peer-metrics.ts';

test('only a limited number of unknown senders gets a series, and a member always gets one', () => {
  const senders: unknown[] = [];
  const counter: Metrics['counter'] = (_name, _help, labels) => ({ add: () => senders.push(labels?.From) });
  const metrics = new PeerMetrics({ ...noMetrics, counter }, 1n);
  for (let port = 0; port < 500; port++) metrics.receivedFailures(`10.0.0.1:${port}`).add(1);
  metrics.known(0xabn);
  for (const id of [0xabn, 0xcdn]) metrics.receivedBytes(id).add(1);
  assert.equal(new Set(senders).size, strangersMax + 2);
  assert.deepEqual(senders.slice(-2), ['ab', 'other']);
});

test('a sender with very long URLs counts as unknown', () => {
  const withHost = (host: string) => senderOf((name) => (name === 'x-peerurls' ? `http://${host}:1` : 'ab'));
  assert.deepEqual([withHost('h')?.urls, withHost('h'.repeat(20_000))], [['http://h:1'], undefined]);
});
