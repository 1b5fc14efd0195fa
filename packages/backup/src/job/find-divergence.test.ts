import assert from 'node:assert/strict';
import { test } from 'node:test';
import { double } from '@quorate/base/testing';
import { jobs, type NamedFile, segment, timelineWith } from '../testing/named-files.ts';
import { DivergenceFinder } from './find-divergence.ts';

/** The second job has begun at revision 5, and has seen revision 6 in its cluster. */
function divergedOf(files: readonly NamedFile[], clusterRevision: number | undefined) {
  const wall = { isOwn: (job: string) => job === jobs.second, read: () => ({ job: jobs.second }) };
  const writer = { savedRevision: 5, clusterRevision: 6, builder: { sumAt: () => undefined } };
  const deps = double<ConstructorParameters<typeof DivergenceFinder>[0]>({
    wall,
    writer,
    readRevision: async () => clusterRevision,
  });
  return new DivergenceFinder(deps).find(timelineWith(files));
}

test('a job with a revision that the cluster lacks has diverged, and the first to write keeps the timeline', async () => {
  const of = (job: string, last: number, lastNumber: number) => segment(5, last, { job, lastNumber });
  const own = of(jobs.second, 6, 7000);
  const rows: readonly (readonly [NamedFile[], number | undefined, string?])[] = [
    [[own, of(jobs.first, 6, 8000)], 5],
    [[own, of(jobs.first, 7, 8000)], 7],
    [[own, of(jobs.first, 7, 8000)], undefined],
    [[own, of(jobs.first, 7, 8000)], 6, jobs.first],
    [[own, of(jobs.third, 7, 6000)], 6, jobs.second],
    [[own, of(jobs.first, 7, 7000)], 6, jobs.second],
    [[own, of(jobs.third, 7, 7000)], 6, jobs.third],
    [[segment(4, 5, { job: jobs.second }), of(jobs.third, 7, 8000)], 6, jobs.second],
  ];
  for (const [i, [files, revision, job]] of rows.entries())
    assert.deepEqual(await divergedOf(files, revision), job === undefined ? [] : [{ job, after: 5 }], `row ${i}`);
});
