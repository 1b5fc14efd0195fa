import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, membershippb } from '@quorate/api';
import { encodeV2Attributes, encodeV2Version } from '../membership/v2-request.ts';
import { applyMembershipEntry, applyMembershipRequest, mayChangeMembership } from './membership-entry.ts';
import { applyV2Request, readV2Request, writesV2Data } from './v2-request.ts';

const { InternalRaftRequest, PutRequest, Request, RequestHeader } = etcdserverpb;

function recordChanges() {
  const changes: unknown[][] = [];
  const record = (...values: unknown[]) => void changes.push(values);
  return { changes, membership: { setClusterVersion: record, setAttributes: record, setDowngrade: record } };
}

const entryOf = (request: Partial<etcdserverpb.InternalRaftRequest>) =>
  InternalRaftRequest.encode(InternalRaftRequest.create({ header: RequestHeader.create({ id: 1n }), ...request }));
const v2 = (method: string, path: string, val = '') => Request.create({ id: 1n, method, path, val });
const memberAttributes = membershippb.Attributes.create({ name: 'a', clientUrls: ['u'] });

test('only the entries about the membership change it, in either form', () => {
  const version = encodeV2Version(1n, '3.4.0');
  const rows: readonly [Uint8Array, unknown[] | undefined][] = [
    [entryOf({ clusterVersionSet: { ver: '3.6.0' } }), ['3.6.0']],
    [entryOf({ clusterMemberAttrSet: { memberId: 10n, memberAttributes } }), [10n, 'a', ['u']]],
    [entryOf({ clusterMemberAttrSet: { memberId: 10n, memberAttributes: undefined } }), [10n, '', []]],
    [entryOf({ downgradeInfoSet: { enabled: true, ver: '3.5.0' } }), [true, '3.5.0']],
    [version, ['3.4.0']],
    [encodeV2Attributes(1n, 10n, 'a', ['u']), [10n, 'a', ['u']]],
    [Uint8Array.of(0x12, version.length, ...version), ['3.4.0']],
    [entryOf({ put: PutRequest.create({ key: Uint8Array.of(1) }) }), undefined],
    [entryOf({ downgradeVersionTest: { ver: '3.5.0' } }), undefined],
    [new Uint8Array(0), undefined],
  ];
  for (const [i, [data, expected]] of rows.entries()) {
    const { changes, membership } = recordChanges();
    applyMembershipEntry(data, membership);
    assert.deepEqual([changes, mayChangeMembership(data)], expected ? [[expected], true] : [[], false], `row ${i}`);
  }
});

test('the test of a downgrade is a request about the membership, but an alarm is not', () => {
  const { membership } = recordChanges();
  const requests = [{ downgradeVersionTest: { ver: '3.5.0' } }, { alarm: etcdserverpb.AlarmRequest.create() }];
  const results = requests.map((request) => applyMembershipRequest(InternalRaftRequest.create(request), membership));
  assert.deepEqual(results, [true, false]);
});

test('a request of the v2 store is either about the membership, a write of other data, or neither', () => {
  const attributes = '/0/members/a/attributes';
  const rows: readonly [name: string, etcdserverpb.Request, unknown[] | undefined, isWrite: boolean][] = [
    ['the cluster version', v2('PUT', '/0/version', '3.4.0'), ['3.4.0'], false],
    ['attributes of wrong types', v2('PUT', attributes, '{"name":7,"clientURLs":["u",7]}'), [10n, '', ['u']], false],
    ['null as the attributes', v2('PUT', attributes, 'null'), [10n, '', []], false],
    ['a delete of the version', v2('DELETE', '/0/version'), undefined, false],
    ['another key of a member', v2('PUT', '/0/members/a/other'), undefined, false],
    ['a write of other data', v2('POST', '/1/key'), undefined, true],
    ['a read of other data', v2('QGET', '/1/key'), undefined, false],
  ];
  for (const [name, request, expected, isWrite] of rows) {
    const { changes, membership } = recordChanges();
    const read = readV2Request(Request.encode(request)) ?? assert.fail('no request');
    assert.deepEqual(
      [applyV2Request(read, membership), changes[0], writesV2Data(read)],
      [!!expected, expected, isWrite],
      name,
    );
  }
  assert.throws(() => applyV2Request(v2('PUT', attributes, '{'), recordChanges().membership), {
    code: 'apply/bad-entry',
  });
});
