import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberLoad } from '@quorate/api';
import { ClusterLoad } from './cluster-load.ts';

const rates = (requests: number) => ({ requests, errors: 0, loopMs: 0, readBytes: 0, writtenBytes: 0 });
const urls = [['self'], ['dead', 'quorate'], ['etcd'], ['dead'], ['nonsense'], ['quorate']];
const members = urls.map((peerUrls, i) => ({
  id: BigInt(10 + i),
  name: '',
  peerUrls,
  clientUrls: [],
  isLearner: false,
}));

function memberOf(memberId: bigint, requests: number): ClusterLoad {
  const clients = [{ name: 'user a', address: '', agent: '', ...rates(requests) }];
  const load: Partial<MemberLoad> = {
    total: rates(requests),
    clients,
    methods: [],
    prefixes: [],
    slowest: [],
    history: [],
  };
  const ask = async (url: string, request: string) => {
    if (url === 'dead') throw new Error('connection refused');
    if (url === 'etcd') return undefined;
    return url === 'nonsense' ? '{"total":{}}' : memberOf(11n, 20).handle(request);
  };
  const counter = { report: () => load as MemberLoad };
  const settings = { respond: () => ({ settings: {} }) };
  const releases = { readEtcdRelease: async () => '3.6.5' };
  return new ClusterLoad({ counter, settings, releases, peerClient: { load: ask }, memberId, members: () => members });
}

test('a member adds up the reports of its peers, and lists those that give none', async () => {
  const report = await memberOf(10n, 1).report({ seconds: 1 });
  assert.deepEqual(
    report.members.map((member) => `${member.id} ${member.state === 'unreachable' ? member.problem : member.state}`),
    [
      ...['a reporting', 'b reporting', 'c unsupported', 'd connection refused'],
      ...['e the response is not a report of the load', 'f another member listens at this URL'],
    ],
  );
  assert.partialDeepStrictEqual(report.members[2], { etcdRelease: '3.6.5' });
  assert.deepEqual([report.answeredBy, report.total], ['a', rates(21)]);
  assert.deepEqual(report.clients, [{ name: 'user a', address: '', agent: '', ...rates(21) }]);
});
