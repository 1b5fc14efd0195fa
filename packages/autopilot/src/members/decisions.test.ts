import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type AdmitRequest, decodeRequest, encodeMessage, signedText } from '../protocol.ts';
import { refuseSender } from './credentials.ts';
import { decideChange, type LeaderView } from './decide-change.ts';
import { judgeHashes } from './judge-hashes.ts';

const member = (id: number, isLearner = false, name = `m${id}`) => ({
  id: BigInt(id),
  name,
  isLearner,
  peerUrls: [`http://m${id}:2380`],
  clientUrls: [],
});
const voters = [member(1), member(2), member(3)];
const admit: AdmitRequest = {
  kind: 'admit',
  clusterId: 7n,
  id: 9n,
  replaces: 3n,
  name: 'm3',
  peerUrls: ['http://m3:2380'],
  reason: 'empty',
};
const usualView = { members: voters, learnersMax: 1, isRemoved: false, isSenderAtUrls: true, permanentIds: [] };
const decide = (view: Partial<LeaderView>, request = admit) => decideChange({ ...usualView, ...view }, request);

test('a replacement removes the former self, and then adds the learner once', () => {
  assert.deepEqual(decide({}), { kind: 'remove', id: 3n });
  assert.deepEqual(decide({ members: voters.slice(0, 2) }), { kind: 'add' });
  assert.deepEqual(decide({ members: [member(1), member(9, true)] }), { kind: 'done' });
});

test('no member is removed for a sender elsewhere, an outdated request, or a learner that could not be added', () => {
  const decisions = [
    decide({ isSenderAtUrls: false }),
    decide({ isRemoved: true }),
    decide({}, { ...admit, replaces: 8n }),
    decide({}, { ...admit, replaces: 0n, peerUrls: ['http://new:2380'] }),
    decide({ members: [...voters, member(4, true)] }),
    decide({ members: [...voters, member(4, true, '')], learnersMax: 2 }),
    decide({ members: [...voters.slice(0, 2), member(4, true)], permanentIds: [4n] }),
  ];
  assert.deepEqual(new Set(decisions.map(({ kind }) => kind)), new Set(['later']));
});

test('a member keeps its id where no place for a learner will become free', () => {
  assert.equal(decide({ members: [...voters, member(4, true)], permanentIds: [4n] }).kind, 'keep-id');
  assert.equal(decide({ learnersMax: 0 }).kind, 'keep-id');
  assert.equal(decide({ members: [...voters, member(4, true)], permanentIds: [4n], learnersMax: 2 }).kind, 'remove');
});

test('only a majority that agrees on other data outvotes a member', () => {
  assert.equal(judgeHashes(['same', 'same', 'hash 1']), 'agrees');
  assert.equal(judgeHashes(['same', 'hash 1', 'hash 1']), 'outvoted');
  assert.equal(judgeHashes(['same', 'fewer revisions', 'fewer revisions']), 'outvoted');
  assert.equal(judgeHashes(['same', 'hash 1', 'hash 2']), 'disputed');
  assert.equal(judgeHashes(['same', 'hash 1', 'unknown']), 'disputed');
  assert.equal(judgeHashes(['same', 'unknown', 'unknown']), 'unknown');
});

test('a change needs the token, or a certificate that gives a client no way around authentication', () => {
  const joinToken = {
    sign: (text: string) => `signed ${text}`,
    verify: (text: string, mark: string) => mark === `signed ${text}`,
  };
  const signed = { ...admit, signature: joinToken.sign(signedText(admit)) };
  const accepts = (peerAccess: 'open' | 'shared-authority' | 'members', isAuthEnabled: boolean) =>
    refuseSender({}, { peerAccess, isAuthEnabled }, signed) === undefined;
  assert.equal(accepts('open', false), false);
  assert.equal(accepts('shared-authority', false), true);
  assert.equal(accepts('shared-authority', true), false);
  assert.equal(accepts('members', true), true);
  const options = { peerAccess: 'members', isAuthEnabled: true } as const;
  assert.equal(refuseSender({ joinToken }, options, signed), undefined);
  for (const [name, change] of [
    ['no signature', { signature: '' }],
    ['another replaced member', { replaces: 2n }],
    ['other peer URLs', { peerUrls: ['http://other:2380'] }],
    ['another cluster', { clusterId: 8n }],
  ] as const)
    assert.notEqual(refuseSender({ joinToken }, options, { ...signed, ...change }), undefined, name);
});

test('a request is read as it was written, and an invalid one names its fault', () => {
  const text = encodeMessage(admit, 'abc');
  assert.deepEqual(decodeRequest(text), { ...admit, signature: 'abc' });
  for (const field of Object.keys(admit)) {
    const broken = JSON.stringify({ ...JSON.parse(text), [field]: [1] });
    assert.throws(() => decodeRequest(broken), { code: 'peer/bad-message', message: new RegExp(field) });
  }
  for (const other of ['', 'null', '[]']) assert.throws(() => decodeRequest(other), { code: 'peer/bad-message' });
});
