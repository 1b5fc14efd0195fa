import assert from 'node:assert/strict';
import { buffer } from 'node:stream/consumers';
import { listRevisionFiles, type RevisionFile } from '@quorate/bench/backup-target';
import { waitUntil } from '@quorate/harness';
import { TIMEOUT_MS } from '../../autopilot/machine.ts';
import { waitFor } from '../../support/wait-for.ts';
import type { Period } from '../target.ts';
import type { Soak } from './soak.ts';

export type Segment = RevisionFile & { readonly timeline: string };

/** Returns the segments that no other segment can replace. */
async function listSoleSegments(soak: Soak, timeline: string): Promise<Segment[]> {
  const all = await listRevisionFiles(soak.deps.files, timeline, 'changes');
  return all
    .filter((one) => one.high > one.low)
    .filter((one) => !all.some((other) => other !== one && other.low < one.high && other.high > one.low))
    .map((one) => ({ ...one, timeline }));
}

/** Runs a job with a long snapshot interval, and returns a segment after the last snapshot, which `verify` reads. */
export async function writeVerifiedSegment(soak: Soak): Promise<Segment> {
  const { files } = soak.deps;
  // A change of users would cause a snapshot after the segment.
  soak.changesUsers = false;
  const { timeline } = await soak.job.whenSaved(await soak.whenSaved());
  await soak.job.stop();
  // A job saves a hash when it starts. It may save a snapshot before that hash.
  const listHashes = async () => (await files.list(`${timeline}/hashes`)).files.map(({ name }) => name);
  const known = new Set(await listHashes());
  await soak.startJob('6h');
  await waitUntil('a hash', TIMEOUT_MS, async () => (await listHashes()).some((name) => !known.has(name)), 100);
  await soak.advance();
  const findSegment = async () => {
    const after = Math.max(...(await listRevisionFiles(files, timeline, 'snapshots')).map(({ high }) => high));
    return (await listSoleSegments(soak, timeline)).find(({ low }) => low >= after);
  };
  return waitFor('a segment', TIMEOUT_MS, findSegment, 100);
}

/** Inverts one bit of a segment. `verify` must pass before the change and fail after it. */
export async function damageSegment({ deps, below }: Soak, { name }: Segment, flags: string[]): Promise<void> {
  const commands = [[], ['--all']].map((more) => ['verify', ...flags, ...more]);
  for (const args of commands) await deps.store.target.run(...args);
  const content = await buffer(deps.files.read(name));
  const offset = below(content.length);
  content[offset] = content.readUInt8(offset) ^ (1 << below(8));
  await deps.files.write(name, content);
  for (const args of commands)
    assert.equal((await deps.store.target.tryRun(...args)).exit, 1, `${args.join(' ')} misses the damage in ${name}`);
}

/** Deletes a segment from the middle of a period, but no segment after the damaged segment. */
export async function deleteSegment(soak: Soak, periods: readonly Period[], damaged: Segment): Promise<Segment> {
  const candidates: Segment[] = [];
  for (const { timeline, firstRevision, lastRevision } of periods) {
    const end = timeline === damaged.timeline ? Math.min(damaged.low, lastRevision) : lastRevision;
    const segments = await listSoleSegments(soak, timeline);
    candidates.push(...segments.filter(({ low, high }) => low >= firstRevision && high < end));
  }
  const segment = candidates[soak.below(candidates.length)] ?? assert.fail('no segment can be deleted');
  await soak.deps.files.remove([segment.name]);
  return segment;
}

/** Adds `end` to a lost segment: the first later revision that a snapshot gives. */
export async function withEnd(soak: Soak, segment: Segment): Promise<Segment & { end: number }> {
  const snapshots = await listRevisionFiles(soak.deps.files, segment.timeline, 'snapshots');
  return { ...segment, end: Math.min(...snapshots.filter(({ low }) => low >= segment.high).map(({ high }) => high)) };
}
