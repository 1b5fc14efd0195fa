import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeBase64, etcdserverpb, type MessageCodec } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import type { ApplyResult, Identity } from '@quorate/state-machine';
import { RequestField } from '../replica/proposals.ts';
import { frequentSnapshots, put, putRounds, startCluster, until } from '../testing/local-cluster.ts';
import type { Member } from './member.ts';

function propose<Q>(
  member: Member,
  field: number,
  codec: MessageCodec<Q>,
  fields: Partial<Q>,
  identity?: Identity,
): Promise<ApplyResult> {
  return new Promise((resolve, reject) => {
    const outcome = {
      applied: (result: ApplyResult) => (result.kind === 'error' ? reject(new Error(result.symbol)) : resolve(result)),
      failed: (symbol: string) => reject(new Error(symbol)),
    };
    member.proposals.propose(field, codec.encode(codec.create(fields)), outcome, identity);
  });
}

const pb = etcdserverpb;
const flags = [...frequentSnapshots, '--election-timeout=500'];
const limited = { timeout: 60_000 };

/** Returns the token that root gets from this member. */
async function authenticate(member: Member, simpleToken: string): Promise<string> {
  const request = { name: 'root', simpleToken };
  const result = await propose(member, RequestField.authenticate, pb.InternalAuthenticateRequest, request);
  return result.kind === 'authenticated' ? result.simpleToken : '';
}

async function addRoot(member: Member): Promise<void> {
  const hashedPassword = encodeBase64(utf8ToBytes('plain secret'));
  await propose(member, RequestField.authUserAdd, pb.AuthUserAddRequest, { name: 'root', hashedPassword });
  await propose(member, RequestField.authUserGrantRole, pb.AuthUserGrantRoleRequest, { user: 'root', role: 'root' });
}

test(
  'members agree on users and tokens, and a follower that receives a snapshot enforces its permissions',
  limited,
  async (t) => {
    const { cluster, leader } = await startCluster(t, ['a', 'b', 'c'], flags);
    const { members } = cluster;
    const [follower, other] = members.filter((member) => member !== leader) as [Member, Member];
    await put(leader, 'k', '1');
    await until(() => follower.revision() === leader.revision());
    cluster.disconnected.add(follower.memberId);
    await addRoot(other);
    await putRounds(leader, 30);
    await propose(other, RequestField.authEnable, pb.AuthEnableRequest, {});
    const early = await authenticate(other, 'early');
    assert.equal(follower.access.isAuthEnabled, false);

    cluster.disconnected.clear();
    await until(() => follower.access.isAuthEnabled);
    assert.ok(cluster.snapshotsSent > 0);
    await until(() => follower.appliedIndex() === leader.appliedIndex());
    assert.deepEqual(new Set(members.map((member) => member.authRevision())), new Set([3]));
    assert.equal(follower.access.refuseAdmin(undefined), 'ErrGRPCUserEmpty');

    // The follower does not know a token whose entry is covered by the snapshot. All members know each later token.
    assert.equal(leader.access.refuseAdmin(early), undefined);
    const late = await authenticate(follower, 'late');
    await until(() => members.every((member) => member.appliedIndex() === follower.appliedIndex()));
    for (const member of members) assert.equal(member.access.refuseAdmin(late), undefined);

    // All members reject writes without an identity, and the revision does not change.
    await assert.rejects(
      propose(leader, RequestField.compaction, pb.CompactionRequest, { revision: 1_000_000 }),
      /ErrGRPCFutureRev/,
    );
    await assert.rejects(propose(leader, RequestField.put, pb.PutRequest, { key: utf8ToBytes('k') }), /UserEmpty/);
    assert.deepEqual(cluster.errors, []);

    // After a restart the data of the snapshot is still there. Tokens are lost.
    const local = cluster.locals.find(({ member }) => member === follower);
    assert.ok(local !== undefined);
    await follower.stop();
    await cluster.restart(local);
    assert.deepEqual([local.member.access.isAuthEnabled, local.member.authRevision()], [true, 3]);
    assert.equal(local.member.access.refuseAdmin(early), 'ErrGRPCInvalidAuthToken');
  },
);

test(
  "a password change that a member learns from a snapshot invalidates the user's tokens there",
  limited,
  async (t) => {
    const { cluster, leader } = await startCluster(t, ['a', 'b', 'c'], flags);
    const { members } = cluster;
    const follower = members.find((member) => member !== leader) as Member;
    await addRoot(leader);
    await propose(leader, RequestField.authEnable, pb.AuthEnableRequest, {});
    const token = await authenticate(leader, 'old');
    await until(() => follower.appliedIndex() === leader.appliedIndex());
    assert.equal(follower.access.refuseAdmin(token), undefined);

    cluster.disconnected.add(follower.memberId);
    const changed = { name: 'root', hashedPassword: encodeBase64(utf8ToBytes('plain other')) };
    const asRoot = { username: 'root', authRevision: leader.authRevision() };
    await propose(leader, RequestField.authUserChangePassword, pb.AuthUserChangePasswordRequest, changed, asRoot);
    const writeAsRoot = () => propose(leader, RequestField.put, pb.PutRequest, { key: utf8ToBytes('k') }, asRoot);
    // The members reject these writes because the identity has an old auth revision. The entries are in the log
    // nevertheless.
    for (let i = 0; i < 20; i++) await Promise.allSettled(Array.from({ length: 100 }, writeAsRoot));
    cluster.disconnected.clear();
    await until(() => cluster.snapshotsSent > 0 && follower.appliedIndex() === leader.appliedIndex());
    for (const member of members) assert.equal(member.access.refuseAdmin(token), 'ErrGRPCInvalidAuthToken');
  },
);
