import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double } from '@quorate/base/testing';
import { type SurveyDeps, survey } from './survey.ts';

test('a survey asks each given or listed URL once, and no skipped one', async () => {
  const asked: string[] = [];
  const status = async (url: string) => {
    asked.push(url);
    if (url === 'silent') throw new Error('no response');
  };
  const members = async () => ({
    clusterId: 1n,
    members: [{ peerUrls: ['a', 'b', 'silent'] }, { peerUrls: ['c', 'own'] }],
  });
  const deps = double<SurveyDeps>({ client: { status }, peerClient: { members }, skippedUrls: ['own'], timeoutMs: 1 });
  const peers = await survey(deps, ['a', 'own', 'b', 'a', 'silent']);
  assert.deepEqual(asked, ['a', 'b', 'silent', 'c']);
  assert.deepEqual(
    peers.map(({ url, kind }) => `${url}: ${kind}`),
    ['a: member', 'b: member', 'silent: silent', 'c: member'],
  );
});
