import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Gateway } from '../../gateway/gateway.ts';
import { HistoryCheck } from './history-check.ts';
import { readEndpoint } from './read-endpoint.ts';

type MemberState = readonly [id: number, appliedIndex: number, revision: number, clusterId?: number];

/** Each case has the member that answers the status, and the member that answers linearizable reads. */
const cases: Readonly<Record<string, readonly [status: MemberState, read: MemberState | 'denied', isOther: boolean]>> =
  {
    'later writes continue the history': [[1, 120, 60], [1, 120, 60], false],
    'a lagging member behind a load balancer is no other history': [[2, 90, 40], [1, 120, 60], false],
    'a lagging member proves nothing without a linearizable read': [[2, 90, 40], 'denied', false],
    'a linearizable read of an earlier revision proves another history': [[2, 90, 40], [1, 90, 40], true],
    'a new log proves another history although a restore has raised the revision': [[1, 5, 9000], [1, 5, 9000], true],
    'another cluster id proves another history': [[1, 120, 60, 8], 'denied', true],
  };

function callerOf(status: MemberState, read: MemberState | 'denied') {
  const headerOf = ([member_id, , revision, cluster_id = 7]: MemberState) => ({ member_id, revision, cluster_id });
  const fetch = async (address: unknown) => {
    if (String(address).endsWith('status'))
      return Response.json({ header: headerOf(status), leader: 1, raftAppliedIndex: status[1] });
    if (String(address).endsWith('range') && read !== 'denied') return Response.json({ header: headerOf(read) });
    return Response.json({ code: 7, message: 'etcdserver: permission denied' }, { status: 403 });
  };
  const gateway = new Gateway({ fetch, baseUrl: '', login: () => assert.fail() });
  return { gateway, token: '', signal: gateway.signal };
}

for (const [name, [status, read, expected]] of Object.entries(cases))
  test(name, async () => {
    const check = new HistoryCheck(() => undefined);
    const results: boolean[] = [];
    for (const caller of [callerOf([1, 100, 50], 'denied'), callerOf(status, read)])
      results.push(await check.isOther(caller, await readEndpoint(caller, undefined)));
    assert.deepEqual(results, [false, expected]);
  });
