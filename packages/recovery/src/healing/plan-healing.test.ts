import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodedError } from '@quorate/base';
import { double } from '@quorate/base/testing';
import type { FoundCommit } from '@quorate/bbolt';
import type { LogOutline } from '@quorate/storage';
import type { DamagedFiles } from './examine-files.ts';
import { type DamagedPlace, planHealing } from './plan-healing.ts';

type Change = Partial<Omit<DamagedFiles, 'log'>> & {
  readonly place?: DamagedPlace;
  readonly log?: Partial<Omit<LogOutline, 'end'>>;
  readonly end?: Partial<LogOutline['end']>;
};

/** The request of a checkpoint has its index as its checksum. */
const commitAt = (index: number, more: Partial<FoundCommit> = {}) =>
  ({
    meta: { highWaterMark: index, pageSize: 100, stamp: { mark: { index, checksum: index } } },
    isIntact: true,
    isCurrent: false,
    isRecorded: true,
    ...more,
  }) as FoundCommit;
const damaged = commitAt(90, { isCurrent: true, isIntact: false });
const intact = commitAt(90, { isCurrent: true });
const samples = (...pairs: [number, number][]) => ({ samples: new Map(pairs) });

/**
 * By default the log has the entries 50 to 100, the checkpoint 90 is damaged, and the checkpoints 70 and 60 are intact.
 */
function planOf({ place = 'database', log, end, ...change }: Change): string {
  const firstIndex = end?.firstIndex ?? 50;
  const continues = (index: number) => index >= firstIndex - 1;
  const hardState = { term: 2, vote: 1n, commit: 100 };
  const files = double<DamagedFiles>({
    commits: [damaged, commitAt(60), commitAt(70)],
    database: { index: 90 },
    durableIndex: 90,
    snapshotIndex: 0,
    metadata: { nodeId: 1n, clusterId: 2n },
    log: {
      snapshots: [],
      ...samples([60, 60], [70, 70], [90, 90]),
      ...log,
      end: { firstIndex, lastIndex: 100, hardState, errors: [], continues, ...end },
    },
    ...change,
  });
  const plan = planHealing(files, place);
  if (plan.kind !== 'heal') return plan.kind === 'install' ? `install ${plan.path}` : plan.reason;
  const bases = plan.bases.map((base) =>
    base.kind === 'empty' ? 'empty' : `${base.kind} ${base.commit.meta.highWaterMark}`,
  );
  return [...bases, plan.rewritesLog && 'new log', plan.cutsLog && 'cut', `${plan.spaceBytes} bytes`]
    .filter(Boolean)
    .join(', ');
}

const [lostEnd, otherLog, noBase] = [/^the end of the log is lost/, /not written from this log/, /^no checkpoint/];
const fromNewest = /^checkpoint 70, 7000 bytes$/;
const rows: readonly (readonly [string, Change, RegExp])[] = [
  ['uses the newest intact checkpoint', {}, fromNewest],
  ['refuses a torn end that the device cannot read', { unreadableSegment: 's', log: { isTorn: true } }, /end of s$/],
  ['accepts an unreadable block before the end', { unreadableSegment: 's' }, fromNewest],
  ['prefers the database from the leader', { receivedPath: 'sent' }, /^install sent$/],
  ['heals a damaged log before it installs that database', { receivedPath: 'sent', place: 'log' }, /new log/],
  ['blames an unreadable database', { place: 'log', isDatabaseUnreadable: true }, fromNewest],
  ['refuses the database of another log', { log: samples([70, 70], [90, 1]) }, otherLog],
  ['refuses the checkpoints of another log', { commits: [commitAt(70)], log: samples([70, 1]) }, otherLog],
  [
    'skips a checkpoint of another log',
    { commits: [commitAt(70), commitAt(80)], log: samples([70, 70], [80, 1]) },
    fromNewest,
  ],
  ['refuses a log without a hard state', { end: { hardState: undefined } }, lostEnd],
  ['refuses a log without entries', { end: { firstIndex: undefined } }, lostEnd],
  ['refuses a log that ends before a mark', { durableIndex: 101 }, lostEnd],
  ['refuses a gap that nothing explains', { log: { isEndUncertain: true }, database: undefined }, /has a gap/],
  ['accepts a gap that the database explains', { log: { isEndUncertain: true } }, fromNewest],
  ['rebuilds a damaged database if the start has failed at the log', { place: 'log' }, /^checkpoint 70, new log/],
  ['accepts a log that ends at a mark', { durableIndex: 100 }, fromNewest],
  ['keeps a database that ends at the snapshot', { place: 'log', commits: [intact], snapshotIndex: 90 }, /^new log/],
  ['keeps an intact database', { place: 'log', commits: [commitAt(70), intact] }, /^new log, 0 bytes$/],
  [
    'says that a new log lacks a torn write',
    { place: 'log', commits: [intact], log: { isTorn: true } },
    /new log, cut/,
  ],
  ['refuses a log that does not continue it', { place: 'log', commits: [intact], end: { firstIndex: 95 } }, /after 90/],
  [
    'replays on a database from before the snapshot',
    { place: 'log', commits: [intact], snapshotIndex: 95 },
    /^checkpoint 90/,
  ],
  [
    'mends the log together with the database',
    { end: { errors: [new CodedError('wal/corrupt', 'damaged')] } },
    /^checkpoint 70, new log/,
  ],
  ['accepts a checkpoint that another one proves', { log: samples([90, 90]) }, fromNewest],
  [
    'needs a record for that proof',
    { commits: [damaged, commitAt(70, { isRecorded: false })], log: samples([90, 90]) },
    noBase,
  ],
  ['refuses checkpoints without a proof', { log: samples() }, noBase],
  ['tries a checkpoint from before the log', { commits: [damaged, commitAt(49)], log: samples() }, /^received 49/],
  ['refuses a checkpoint without a mark', { commits: [damaged, commitAt(0)], log: samples() }, noBase],
  ['needs a proof for a checkpoint at the first entry', { commits: [damaged, commitAt(50)], log: samples() }, noBase],
  [
    'refuses a checkpoint from before the log if the log has the request of another one',
    { commits: [damaged, commitAt(49, { isRecorded: false })], log: samples([90, 90]) },
    noBase,
  ],
  ['rebuilds from a complete log', { commits: [damaged], end: { firstIndex: 1 } }, /^empty, 0 bytes$/],
  [
    'does not rebuild from the log of a restore',
    { commits: [damaged], end: { firstIndex: 1 }, log: { snapshots: [double({ index: 1, term: 1 })] } },
    noBase,
  ],
  ['needs the ids of the member', { metadata: undefined }, /names no member/],
];

for (const [name, change, expected] of rows) test(`a healing ${name}`, () => assert.match(planOf(change), expected));
