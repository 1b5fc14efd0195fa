import assert from 'node:assert/strict';
import { SeededRandom } from '@quorate/base';
import { type FileSystem, programOnPath, withScratchDirs } from '@quorate/harness';
import type { Options } from '../options.ts';
import { RandomChoices } from '../support/random-choices.ts';
import type { Report } from '../support/report.ts';
import { errorText } from '../support/text.ts';
import { mountVolume, Rack } from './rack.ts';
import { duringWrites, type Round, rounds } from './rounds.ts';

/** Shows that a cut loses unsynced data, and that the checks notice the loss. */
const withoutSyncs: Round = {
  name: 'writes with --unsafe-no-fsync, which must fail the checks',
  members: 1,
  run: (rack) =>
    assert.rejects(duringWrites(rack, '--unsafe-no-fsync'), /acknowledged writes are lost|a start reports damage/),
};

/** Cuts the power of real file systems. No acknowledged write may be lost, and no start may report damage. */
export async function runPowerCutsSuite(options: Options, report: Report): Promise<void> {
  const kinds = rounds.filter(({ isQuick }) => !options.quick || isQuick);
  const count = options.quick ? kinds.length : options.rounds;
  const planned = [withoutSyncs, ...Array.from({ length: count }, (_, i) => kinds[i % kinds.length] as Round)];
  const seeds = new SeededRandom(options.seed);
  for (const fileSystem of ['ext4', 'xfs'] as const) {
    // A filter does not change the seed of a round.
    const chosen = planned
      .map((round, i) => ({ round, name: `${fileSystem}, round ${i}: ${round.name}`, seed: seeds.nextUint32() }))
      .filter(({ name }) => name.includes(options.filter));
    if (chosen.length === 0 || !(await canMount(fileSystem, report))) continue;
    let [cuts, interruptions, writes] = [0, 0, 0];
    for (const { round, name, seed } of chosen) {
      const rack = new Rack(new RandomChoices(new SeededRandom(seed)));
      const startMs = Date.now();
      const hasPassed = await report.check(name, () => runRound(rack, round, fileSystem, options));
      if (!hasPassed) report.note(`      seed ${options.seed}, ${rack.moment}\n${rack.logTails()}\n`);
      else if (options.verbose) report.note(`      ${Date.now() - startMs} ms ${rack.moment}`);
      if (!hasPassed || round === withoutSyncs) continue;
      cuts++;
      interruptions += Number(rack.hasInterrupted);
      writes += rack.site.acknowledged.length;
    }
    report.note(`${fileSystem}: ${cuts} cuts, ${interruptions} within their work, ${writes} acknowledged writes`);
  }
}

async function canMount(fileSystem: FileSystem, report: Report): Promise<boolean> {
  if (report.lacks(fileSystem, ...['unshare', 'nsenter', 'xfs_io', `mkfs.${fileSystem}`].map(programOnPath)))
    return false;
  try {
    await (await mountVolume(fileSystem)).close();
    return true;
  } catch (error) {
    // No installation gives a container the right to mount.
    report.skip(fileSystem, `cannot mount: ${errorText(error)}`);
    return false;
  }
}

function runRound(rack: Rack, round: Round, fileSystem: FileSystem, { keep }: Options): Promise<void> {
  return withScratchDirs(keep, async () => {
    try {
      while (rack.volumes.length < round.members) rack.volumes.push(rack.cleanup.add(await mountVolume(fileSystem)));
      await round.run(rack);
    } finally {
      await rack.cleanup.close();
    }
  });
}
