import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { checkPeerUrls, encodePromotion, type MemberInfo, membersJson } from '@quorate/api';
import { utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { makeBootstrap } from './bootstrap.ts';
import { compareVersions, parseVersion } from './index.ts';
import { makeClusterId, makeMemberId } from './member.ts';
import { decodeMembers } from './member-json.ts';
import {
  isHealthyForAdd,
  isHealthyForRemove,
  isReadyToAddVoter,
  isReadyToPromote,
  isReadyToRemove,
} from './reconfiguration.ts';
import { encodeV2Attributes, encodeV2Version } from './v2-request.ts';

const sha1 = (bytes: Uint8Array) => new Uint8Array(createHash('sha1').update(bytes).digest());

// These ids were observed on etcd servers.
const ids: { urls: string[]; token: string; seconds?: number; id: bigint }[] = [
  { urls: ['http://127.0.0.1:23801'], token: 'tok', id: 0x4036b1db24775ea0n },
  { urls: ['http://127.0.0.1:23802'], token: 'tok', id: 0x2737ecedbf2a9065n },
  { urls: ['http://localhost:2380'], token: 'etcd-cluster', id: 0x8e9e05c52164694dn },
  { urls: ['http://127.0.0.1:28802'], token: '', seconds: 1795179751, id: 0xd0bd7a712d7602efn },
];
for (const { urls, token, seconds, id } of ids) {
  test(`the member id of ${urls} with token "${token}" and time ${seconds} is ${id.toString(16)}`, () => {
    assert.equal(makeMemberId(sha1, urls, token, seconds), id);
  });
}

test('the member id does not depend on the order of the URLs', () => {
  const urls = ['http://a:1', 'http://b:1'];
  assert.equal(makeMemberId(sha1, urls.toReversed(), 't'), makeMemberId(sha1, urls, 't'));
});

test('a new cluster has the ids of etcd, and its first entries are sorted by member id', () => {
  assert.equal(makeClusterId(sha1, [0x4036b1db24775ea0n, 0x2737ecedbf2a9065n]), 0xa70b7b723c713c11n);
  const named = (name: string, url: string) => ({ name, peerUrls: [url] });
  const initial = [named('a', 'http://127.0.0.1:23801'), named('b', 'http://127.0.0.1:23802')];
  const bootstrap = makeBootstrap(sha1, initial, 'tok');
  assert.equal(bootstrap.clusterId, 0xa70b7b723c713c11n);
  assert.deepEqual(
    bootstrap.changes.map((each) => utf8FromBytes(each.context)),
    [
      '{"id":2825987797056917605,"peerURLs":["http://127.0.0.1:23802"],"name":"b"}',
      '{"id":4627081221937520288,"peerURLs":["http://127.0.0.1:23801"],"name":"a"}',
    ],
  );
  const twice = [named('a', 'http://a:1'), named('b', 'http://a:1')];
  assert.throws(() => makeBootstrap(sha1, twice, 'tok'), { code: 'membership/duplicate-id' });
});

test('a decoded member list is equal to the encoded one', () => {
  const text =
    '[{"id":2825987797056917605,"peerURLs":["http://127.0.0.1:23802"],"name":"b"},' +
    '{"id":4627081221937520288,"peerURLs":["http://127.0.0.1:23801"],"name":"a","clientURLs":["http://127.0.0.1:23791"]}]';
  const members = decodeMembers(utf8ToBytes(`${text}\n`));
  assert.equal(members[1]?.id, 0x4036b1db24775ea0n);
  assert.equal(membersJson(members), text);
  assert.equal(utf8FromBytes(encodePromotion(5n)), '{"id":5,"peerURLs":null,"isPromote":true}');
});

const malformed = [
  '',
  '{',
  '[{"id":-1}]',
  '[{"id":1e3}]',
  '[{"id":18446744073709551616}]',
  '{}',
  '[3]',
  '[{"name":1}]',
];
for (const bad of malformed) {
  test(`a malformed member list is rejected: ${bad}`, () => {
    assert.throws(() => decodeMembers(utf8ToBytes(bad)), { code: 'membership/bad-json' });
  });
}

const peerUrls: [string[], string[] | undefined][] = [
  [['foo:123'], undefined],
  [[], undefined],
  [['http://a'], undefined],
  [['http://a:1/path'], undefined],
  [['http://a:x'], undefined],
  [['ftp://a:1'], undefined],
  [['http://a:1', 'b'], undefined],
  [
    [' HTTP://b:1', 'https://[::1]:2380 '],
    ['http://b:1', 'https://[::1]:2380'],
  ],
  [
    ['unix://a:1', 'unixs:///tmp/x'],
    ['unix://a:1', 'unixs:///tmp/x'],
  ],
];
for (const [urls, checked] of peerUrls) {
  test(`peer URLs ${JSON.stringify(urls)} are ${checked === undefined ? 'rejected' : 'accepted'}`, () => {
    assert.deepEqual(checkPeerUrls(urls), checked);
  });
}

/** Creates members with the ids 1, 2, …: `S` is a started voter, `v` a voter that is not started, and `L` a learner. */
function members(kinds: string): MemberInfo[] {
  return [...kinds].map((kind, i) => ({
    id: BigInt(i + 1),
    name: kind === 'S' ? 'x' : '',
    peerUrls: [],
    clientUrls: [],
    isLearner: kind === 'L',
  }));
}

test('a change is allowed only if enough members are started', () => {
  for (const kinds of ['S', 'SS', 'SSS', 'SSSS', 'SSSv', 'SL'])
    assert.equal(isReadyToAddVoter(members(kinds)), true, kinds);
  for (const kinds of ['v', 'Sv', 'SSv', 'SSvv']) assert.equal(isReadyToAddVoter(members(kinds)), false, kinds);
  const mayPromote = { SL: true, SvL: true, SvvL: false, SSvL: true, SSL: true };
  for (const [kinds, expected] of Object.entries(mayPromote)) {
    assert.equal(isReadyToPromote(members(kinds)), expected, `promote in ${kinds}`);
  }
  // Each case removes the last member.
  const mayRemove = { S: false, SS: true, vS: false, Sv: true, SSS: true, SvS: false, SSv: true, vL: true, SL: true };
  for (const [kinds, expected] of Object.entries(mayRemove)) {
    assert.equal(isReadyToRemove(members(kinds), BigInt(kinds.length)), expected, `remove from ${kinds}`);
  }
});

test('a change is allowed only if enough members are connected', () => {
  assert.equal(isHealthyForAdd(members('S'), 0), true);
  assert.equal(isHealthyForAdd(members('SSS'), 2), false);
  assert.equal(isHealthyForAdd(members('SSSL'), 3), true);
  assert.equal(isHealthyForRemove(members('SSS'), 3), true);
  assert.equal(isHealthyForRemove(members('SSS'), 2), false);
  assert.equal(isHealthyForRemove(members('SSSSS'), 3), false);
  assert.equal(isHealthyForRemove(members('SSSSS'), 4), true);
});

test('versions are compared by their numbers', () => {
  assert.deepEqual(parseVersion('3.7.1'), [3, 7, 1]);
  assert.deepEqual(parseVersion('3.7'), [3, 7, 0]);
  assert.equal(parseVersion('3'), undefined);
  assert.equal(parseVersion('a.b.c'), undefined);
  assert.ok(compareVersions('3.10.0', '3.9.9') > 0);
  assert.ok(compareVersions('3.6.0', '3.6.1-rc.0') < 0);
  assert.equal(compareVersions('3.6.0', '3.6'), 0);
});

test('encoded v2 requests are equal to those of etcd', () => {
  assert.equal(
    encodeV2Version(1n, '3.4.0').toHex(),
    '0801120350555' + '41a0a2f302f76657273696f6e2205332e342e30' + '2800320038004800500058006000680070007800800100',
  );
  const attributes = utf8FromBytes(encodeV2Attributes(7n, 0xc437c30fb21fc940n, 'a', ['http://127.0.0.1:23791']));
  assert.ok(attributes.includes('/0/members/c437c30fb21fc940/attributes'));
  assert.ok(attributes.includes('{"name":"a","clientURLs":["http://127.0.0.1:23791"]}'));
});
