import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  fullDiskProblem,
  memberProblemText,
  reportsFullDisk,
  reportsMemberProblem,
  reportsWriteRate,
  writeLimitText,
} from './member-reports.ts';

test('the reports of a member keep their released wording, and each reader recognizes only its own report', () => {
  const cases: [written: string, released: string, readers: unknown[]][] = [
    [
      writeLimitText('a', 'writes-per-second', 5),
      'quorate: write limit "a" exceeded: writes-per-second=5',
      [reportsWriteRate],
    ],
    [writeLimitText('a', 'writes-per-second', 0), 'quorate: write limit "a" exceeded: writes-per-second=0', []],
    [writeLimitText('a', 'keys', 5), 'quorate: write limit "a" exceeded: keys=5', []],
    [memberProblemText('stalled', 'slow'), 'quorate: the member is stalled: slow', [reportsMemberProblem]],
    [
      memberProblemText('unhealthy', fullDiskProblem),
      'quorate: the member is unhealthy: the disk is full',
      [reportsMemberProblem, reportsFullDisk],
    ],
  ];
  for (const [written, released, readers] of cases) {
    const recognizing = [reportsWriteRate, reportsMemberProblem, reportsFullDisk].filter((reads) => reads(released));
    assert.deepEqual([written, recognizing], [released, readers], released);
  }
});
