// Damages one segment and deletes another one, and tells which revisions depend on them.
import assert from 'node:assert/strict';
import { buffer } from 'node:stream/consumers';
import { waitUntil } from '@quorate/testing/network';
import { listRevisionFiles } from '../../bench/dist/backup-target.js';

/** @typedef {import('./scenario.mjs').Scenario} Scenario */
/** @typedef {import('../../bench/dist/backup-target.js').RevisionFile & { timeline: string }} Segment */

/**
 * @param {Scenario} scenario
 * @param {string} timeline
 * @returns {Promise<Segment[]>} the segments that no other one can replace
 */
async function listSoleSegments(scenario, timeline) {
  const all = await listRevisionFiles(scenario.deps.files, timeline, 'changes');
  return all
    .filter((one) => one.high > one.low)
    .filter((one) => !all.some((other) => other !== one && other.low < one.high && other.high > one.low))
    .map((one) => ({ ...one, timeline }));
}

/**
 * Runs a job without further snapshots, and returns a segment between the last snapshot and the last hash.
 * @param {Scenario} scenario
 */
export async function writeVerifiedSegment(scenario) {
  const { files } = scenario.deps;
  await scenario.job.stop();
  await scenario.startJob('6h');
  await scenario.advance();
  const after = await scenario.whenSaved();
  const { timeline } = await scenario.job.whenSaved(after);
  const findSegment = async () => (await listSoleSegments(scenario, timeline)).find(({ low }) => low >= after);
  await waitUntil('a segment', 60_000, async () => (await findSegment()) !== undefined, 100);
  // A job saves a hash when it starts. After a slow hash it waits longer than its interval.
  await scenario.job.stop();
  const listHashes = async () => (await files.list(`${timeline}/hashes`)).files.map(({ name }) => name);
  const known = new Set(await listHashes());
  await scenario.startJob('6h');
  await waitUntil('a hash', 60_000, async () => (await listHashes()).some((name) => !known.has(name)), 100);
  return (await findSegment()) ?? assert.fail('the segment is gone');
}

/** Inverts one bit. @param {Scenario} scenario @param {Segment} segment */
export async function damageSegment(scenario, { name }) {
  const { files } = scenario.deps;
  const content = await buffer(files.read(name));
  content[scenario.below(content.length)] ^= 1 << scenario.below(8);
  await files.write(name, content);
}

/**
 * Deletes a segment from the middle of a period, but none after the damaged one.
 * @param {Scenario} scenario
 * @param {import('./command.mjs').Period[]} periods
 * @param {Segment} damaged
 */
export async function deleteSegment(scenario, periods, damaged) {
  const candidates = [];
  for (const { timeline, firstRevision, lastRevision } of periods) {
    const end = timeline === damaged.timeline ? Math.min(damaged.low, lastRevision) : lastRevision;
    const segments = await listSoleSegments(scenario, timeline);
    candidates.push(...segments.filter(({ low, high }) => low >= firstRevision && high < end));
  }
  const segment = candidates[scenario.below(candidates.length)] ?? assert.fail('no segment can be deleted');
  await scenario.deps.files.remove([segment.name]);
  return segment;
}

/**
 * Returns the first revision after a lost segment that a later snapshot gives.
 * @param {Scenario} scenario
 * @param {Segment} segment
 */
export async function firstRevisionAfter(scenario, segment) {
  const snapshots = await listRevisionFiles(scenario.deps.files, segment.timeline, 'snapshots');
  return Math.min(...snapshots.filter(({ low }) => low >= segment.high).map(({ high }) => high));
}
