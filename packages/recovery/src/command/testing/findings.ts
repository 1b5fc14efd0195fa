import type { MemberInfo } from '@quorate/api';
import { layoutOf } from '@quorate/storage';
import type { DatabaseOverview } from '../../directory/database-overview.ts';
import type { Contents } from '../../directory/read-contents.ts';
import type { Copy, Findings, OtherMember, RunningMember } from '../findings.ts';
import { planRecovery } from '../plan-recovery.ts';

export const urlOf = (id: number): string => `http://m${id}:2380`;
export const member = (id: number, more: Partial<MemberInfo> = {}): MemberInfo => ({
  id: BigInt(id),
  name: `m${id}`,
  peerUrls: [urlOf(id)],
  clientUrls: [`c${id}`],
  isLearner: false,
  ...more,
});
export const listOf = (count: number) => Array.from({ length: count }, (_, i) => member(i + 1));

export function copy(contents: Partial<Contents> = {}, state: Copy['state'] = { kind: 'complete' }): Copy {
  const usual: Contents = {
    ids: { clusterId: 7n, memberId: 1n },
    instance: { origin: 'founded', id: 'a' },
    database: { revision: 5, appliedTerm: 2 } as DatabaseOverview,
    last: { index: 10, term: 2 },
    committedIndex: 10,
    samples: [],
    hasWrites: true,
    hasWholeLog: false,
    mayLackEntries: false,
    members: listOf(5),
    peerUrls: [],
  };
  return {
    layout: layoutOf('/data'),
    state,
    sizes: { databaseBytes: 50, logBytes: 7 },
    contents: { ...usual, ...contents },
  };
}

export const running = (id: number, more: Partial<RunningMember> = {}): RunningMember => ({
  kind: 'running',
  url: urlOf(id),
  clusterId: 7n,
  members: listOf(5),
  hasMajority: false,
  admits: false,
  revision: 5,
  ...more,
});
export const gone = (id: number): OtherMember => ({ kind: 'gone', url: urlOf(id), problem: '' });
export const damaged = copy({
  damage: { kind: 'unusable', place: 'database', text: 'bad' },
  database: undefined,
  members: [],
});

export function findingsOf(own: Copy, others: readonly OtherMember[]): Findings {
  const ownUrls = [urlOf(1)];
  const flags = {
    name: 'm1',
    ownUrls,
    advertisedUrls: ownUrls,
    names: new Map(),
    learnersMax: 1,
    replaces: false,
    isWithoutBackup: true,
  };
  return { ...flags, own, others, compared: [], earlierCopies: [], earlierRevision: 0, wallMs: 0, choice: undefined };
}

export function plan(own: Copy, others: readonly OtherMember[], more: Partial<Findings> = {}) {
  const verdict = planRecovery({ ...findingsOf(own, others), ...more });
  const text = verdict.kind === 'plan' ? [verdict.summary, ...verdict.losses].join('\n') : verdict.reason;
  return { ...verdict, text: `${verdict.kind}: ${text}` };
}
