import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bumpStep } from '../catalog/histories.ts';
import type { RestoreFields } from '../format/names.ts';
import { chooseBump, restoreOf } from './restore-records.ts';

test('the members of one restore get one bump, and every later restore a higher one', () => {
  const records: RestoreFields[] = [];
  const restore = (member: string, revision = 50, highestSaved = 60) => {
    const own = restoreOf('timeline', revision, ['m1', 'm2'], member);
    const bump = chooseBump(own, records, highestSaved);
    records.push({ ...own, bump });
    return bump / bumpStep;
  };
  assert.deepEqual([restore('m1'), restore('m2'), restore('m2'), restore('m1')], [1, 1, 2, 2]);
  assert.equal(restore('m1', 40), 3);
  assert.equal(restore('m2', 40, 7 * bumpStep), 8);
});
