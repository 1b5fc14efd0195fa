import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { double, ManualClock } from '@quorate/base/testing';
import { createMessage, MessageType } from '@quorate/raft';
import type { MemberInfo } from '@quorate/state-machine';
import { EtcdWitnesses } from './etcd-witnesses.ts';

/** Returns member 1 with the peer URL and the client URL of these machines. */
const at = (peer: string, client = peer) =>
  double<MemberInfo>({
    id: 1n,
    peerUrls: [`http://${peer}:2380`],
    clientUrls: client ? [`http://${client}:2379`] : [],
  });

/** Starts member 1 on the machine `a`, and connects it to member 2, which runs etcd. */
async function start(inDirectory: MemberInfo, inEtcd: MemberInfo | undefined) {
  const [clock, etcd] = [new ManualClock({ turns: 'automatic' }), { listed: inEtcd }];
  const members = async () => ({ clusterId: 7n, members: [etcd.listed ?? assert.fail('no response')] });
  const witnesses = new EtcdWitnesses(
    { clock, logger: silentLogger, memberId: 1n, peerClient: { members }, cluster: { member: () => inDirectory } },
    { electionMs: 100, advertisedUrls: ['http://a:2380'], clientUrls: ['http://a:2379'] },
  );
  witnesses.add(2n, 'http://etcd:2380');
  await clock.advanceAsync(1);
  const admits = (type: MessageType = MessageType.MsgVote, from = 2n) =>
    witnesses.admits(createMessage({ type, from }));
  return { clock, etcd, witnesses, admits };
}

const cases: [name: string, inDirectory: MemberInfo, inEtcd: MemberInfo | undefined, follows: boolean][] = [
  ['the lists agree', at('a'), at('a'), true],
  ['the member has moved here after an update', at('old'), at('a', 'old'), true],
  ['the member has moved here without an update', at('old'), at('old'), true],
  ['only the client URLs differ', at('a'), at('a', 'b'), true],
  ['the directory has never served', at('a', ''), at('b'), true],
  ['the member has moved away', at('a'), at('b'), false],
  ['the member has moved away, and has kept its client URLs', at('a'), at('b', 'a'), false],
  ['the directory knows the move, and the member has served there since', at('b', 'a'), at('b'), false],
  ['the list is unknown', at('a'), undefined, false],
];

for (const [name, inDirectory, inEtcd, follows] of cases)
  test(`a starting member ${follows ? 'votes' : 'does not vote'} for etcd if ${name}`, async () => {
    assert.equal((await start(inDirectory, inEtcd)).admits(), follows);
  });

test('a member can lead a peer whose list is old, and follows it once the list agrees', async () => {
  const { clock, etcd, admits } = await start(at('a'), at('old'));
  const { MsgApp, MsgHeartbeat, MsgPreVote, MsgPreVoteResp, MsgVoteResp, MsgAppResp } = MessageType;
  assert.deepEqual(
    [MsgApp, MsgHeartbeat, MsgPreVote].filter((type) => admits(type)),
    [],
  );
  assert.ok([MsgPreVoteResp, MsgVoteResp, MsgAppResp].every((type) => admits(type)) && admits(MsgApp, 3n));
  etcd.listed = at('a');
  await clock.advanceAsync(100);
  assert.deepEqual([admits(MsgApp), clock.timerCount], [true, 0]);
});

test('a member that has served asks no more', async () => {
  const { clock, witnesses, admits } = await start(at('a'), at('old'));
  witnesses.end();
  witnesses.add(2n, 'http://etcd:2380');
  await clock.advanceAsync(100);
  assert.deepEqual([admits(), clock.timerCount], [true, 0]);
});
