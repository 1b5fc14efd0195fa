import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Message } from '@quorate/raft';
import { PeerRequestHandler, type PeerRequestHandlerDeps } from './peer-request-handler.ts';

const handlerOf = (deps: object) => new PeerRequestHandler(deps as PeerRequestHandlerDeps);

test('raft learns of failed messages and snapshots, but replaces early only a stopped leader that is Quorate', () => {
  const reports: string[] = [];
  const node = {
    reportUnreachable: (id: bigint) => reports.push(`unreachable ${id}`),
    reportSnapshot: (id: bigint, status: string) => reports.push(`${status} ${id}`),
  };
  const handler = handlerOf({
    replica: {
      withNode: (act: (of: object) => void) => act(node),
      peerRefused: (id: bigint) => reports.push(`refused ${id}`),
    },
    releases: { isQuorate: (id: bigint) => id === 2n },
    state: { auth: {}, cluster: {} },
    onRemoved: () => reports.push('removed'),
  });
  handler.reportUnreachable(2n);
  handler.reportSnapshot(3n, 'failed');
  for (const id of [2n, 3n]) handler.reportRefused(id);
  handler.removedByPeer();
  assert.deepEqual(reports, ['unreachable 2', 'failed 3', 'refused 2', 'removed']);
});

test('a snapshot is reported as a risk only if an old release may have received it while authentication is on', () => {
  const reported = (status: 'finished' | 'failed', isEnabled: boolean, version: string) => {
    const reports: unknown[] = [];
    handlerOf({
      replica: { withNode() {} },
      state: { auth: { isEnabled }, cluster: { version }, backend: { consistentIndex: 7 } },
      onDivergence: ({ memberId }: { memberId: bigint }, index: number) => reports.push(memberId, index),
    }).reportSnapshot(2n, status);
    return reports;
  };
  assert.deepEqual(reported('finished', true, '3.5.0'), [2n, 7]);
  const harmless = [
    reported('failed', true, '3.5.0'),
    reported('finished', false, '3.5.0'),
    reported('finished', true, '3.6.0'),
  ];
  assert.deepEqual(harmless, [[], [], []]);
});

test('a member that lags or cannot read says so, and its caller may try again', async () => {
  const failed = (symbol: string) => async () => ({ kind: 'failed', symbol });
  const handler = handlerOf({
    leases: {
      renewAsLeader: failed('ErrGRPCTimeoutWaitAppliedIndex'),
      timeToLiveAsLeader: failed('ErrGRPCLeaderChanged'),
    },
    replica: { linearizableRead: (read: { failed(symbol: string): void }) => read.failed('ErrGRPCTimeout') },
    access: { refuseAdmin() {} },
    changes: { promoteAsLeader: failed('ErrGRPCStopped') },
  });
  await assert.rejects(handler.renewLease(1n), { code: 'peer/lagging' });
  await assert.rejects(handler.leaseTimeToLive(1n, false), { code: 'peer/not-primary' });
  await assert.rejects(handler.isDowngradeEnabled(), { code: 'peer/no-read' });
  assert.deepEqual(await handler.promote(2n, ''), { kind: 'retry', reason: 'etcdserver: server stopped' });
});

test('a snapshot keeps its entries and its database until it is closed, and a member in doubt sends none', async () => {
  const opens = async ({ isDisputed = false, hasMembership = true, consistentTerm = 0 }) => {
    const effects: string[] = [];
    const image = { consistentIndex: 7, consistentTerm, close: () => effects.push('close') };
    const membership = { state: { members: [], removedIds: [], downgrade: {} }, confState: {} };
    const handler = handlerOf({
      autopilot: { isDisputed, handle() {} },
      policy: { retainEntries: (to: bigint) => (index?: number) => effects.push(`release ${to} at ${index}`) },
      state: { backend: { snapshot: async () => image } },
      history: { at: () => (hasMembership ? membership : undefined) },
      raftStorage: { term: () => 3 },
    });
    await handler.openSnapshot({ to: 2n } as Message).then(
      ({ message, close }) => [effects.push(`term ${message.snapshot?.metadata.term}`), close()],
      ({ code }) => effects.push(code),
    );
    return effects;
  };
  assert.deepEqual(await opens({}), ['term 3', 'close', 'release 2 at 7']);
  assert.deepEqual(await opens({ consistentTerm: 4 }), ['term 4', 'close', 'release 2 at 7']);
  assert.deepEqual(await opens({ hasMembership: false }), ['close', 'release 2 at undefined', 'peer/no-snapshot']);
  assert.deepEqual(await opens({ isDisputed: true }), ['peer/no-snapshot']);
});
