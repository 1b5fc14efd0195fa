import { CleanupStack } from '@quorate/base';
import { type FileSystem, SmallVolume } from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { errorText } from '../support/text.ts';
import { type Host, type Load, Site } from '../support/volume-site.ts';
import { type Round, rounds } from './rounds.ts';

/** The database is larger than the reserve, so that a copy or a snapshot does not fit into that. */
const ballastKeys = 5;
const load: Load = { writersPerHost: 1, pauseMs: 20, valueFor: (key) => key.padEnd(200, '.') };

/** The volume grows with the rounds, because the log of this load stays in one segment. */
const mountVolume = (fileSystem: FileSystem, rounds: number): Promise<SmallVolume> =>
  SmallVolume.mount(fileSystem, Math.min(76, 56 + rounds));

/** Fills and empties real file systems under load. No member may exit, and no acknowledged write may be lost. */
export async function runFullDiskSuite(options: Options, report: Report): Promise<void> {
  for (const fileSystem of options.quick ? (['tmpfs'] as const) : (['tmpfs', 'ext4'] as const)) {
    for (const members of [1, 3]) {
      const name = `${fileSystem}, ${members === 1 ? 'one member' : 'three members'}`;
      if (!name.includes(options.filter)) continue;
      const cleanup = new CleanupStack();
      await report.guard(name, () => runSite({ name, fileSystem, members, cleanup }, options, report));
      await cleanup.close();
    }
  }
}

interface Setup {
  readonly name: string;
  readonly fileSystem: FileSystem;
  readonly members: number;
  readonly cleanup: CleanupStack;
}

async function runSite({ name, fileSystem, members, cleanup }: Setup, options: Options, report: Report): Promise<void> {
  const kinds = rounds.filter((round) => round.members.includes(members) && (!options.quick || round.isQuick));
  const count = options.quick ? kinds.length : options.rounds;
  const volumes: SmallVolume[] = [];
  try {
    while (volumes.length < members) volumes.push(cleanup.add(await mountVolume(fileSystem, count)));
  } catch (error) {
    // No installation gives a container the right to mount.
    report.skip(name, `cannot mount: ${errorText(error)}`);
    return;
  }
  const site = cleanup.add(await Site.start(volumes, load));
  await site.whenRecovered();
  for (let i = 0; i < ballastKeys; i++) await site.hosts[0]?.server.put(`ballast${i}`, 'b'.repeat(1_000_000));
  site.beginLoad();
  for (let i = 0; i < count; i++) {
    const round = kinds[i % kinds.length] as Round;
    // Each kind of round hits the leader and a follower in turn.
    const hitsLeader = ((i % kinds.length) + Math.floor(i / kinds.length)) % 2 === 0;
    const startMs = Date.now();
    if (!(await report.check(`${name}: round ${i + 1}, ${round.name}`, () => runRound(site, round, hitsLeader)))) {
      for (const { server } of site.hosts) report.note(`${server.logTail()}\n`);
      return;
    }
    if (options.verbose) report.note(`      ${Date.now() - startMs} ms`);
  }
  report.note(`${name}: ${count} rounds, ${site.acknowledged.length} acknowledged writes`);
}

async function runRound(site: Site, round: Round, hitsLeader: boolean): Promise<void> {
  const leader = await site.waitLeader();
  const follower: Host | undefined = site.hosts.find((host) => host !== leader);
  await round.run(site, hitsLeader ? leader : (follower ?? leader));
  for (const { volume } of site.hosts) volume.empty();
  await site.whenRecovered();
  for (const host of site.hosts) await site.verify(host);
}
