import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findOwnUrls, type UrlSources } from './own-urls.ts';

const listedAt = (url: string, name = 'm1') => [{ id: 1n, name, peerUrls: [url], clientUrls: [], isLearner: false }];
const find = (members: ReturnType<typeof listedAt>, sources: Partial<UrlSources>) =>
  findOwnUrls('m1', { answered: [], advertised: ['flag'], initial: ['first'], requested: [], ...sources }, members);

test('a member asks under the URL at which the cluster lists and reaches it', () => {
  assert.deepEqual(find(listedAt('updated'), { answered: ['updated'] }), ['updated']);
  assert.deepEqual(find(listedAt('first'), {}), ['first']);
  assert.deepEqual(find(listedAt('flag'), {}), ['flag']);
});

test('a member keeps that URL after the removal of its former self, while it is reached there', () => {
  assert.deepEqual(find([], { answered: ['updated'], requested: ['updated'] }), ['updated']);
  assert.deepEqual(find([], { requested: ['updated'] }), ['flag']);
});

test('a member does not take the URL of another one that leads to it', () => {
  assert.deepEqual(find(listedAt('stale', 'm2'), { answered: ['stale'] }), ['flag']);
});
