import { rmSync } from 'node:fs';
import { sleep } from '@quorate/harness';
import { damageFiles } from '../../autopilot/files.ts';
import { type InstalledSite, type Member, restart } from './installed-site.ts';

const pauseMs = 5000;

const faults: Readonly<Record<string, (member: Member) => Promise<void>>> = {
  'is killed': (member) => restart(member, 'SIGKILL'),
  'is wiped': (member) => restart(member, 'SIGKILL', () => rmSync(member.dataDir, { recursive: true })),
  'is restarted': (member) => restart(member, 'SIGTERM'),
  'has damaged files': (member) =>
    restart(member, 'SIGKILL', () => damageFiles({ dataDir: member.dataDir, hasConfigFile: false })),
  async 'is paused'({ child }) {
    child.signal('SIGSTOP');
    await sleep(pauseMs);
    child.signal('SIGCONT');
  },
};

/** After this number of rounds, each fault has hit the leader and a follower. */
export const roundsInCycle = 2 * Object.keys(faults).length;

/**
 * Injects the fault of a round, and returns its name. The first member and the backup job restart only in the first
 * round, because a restart would hide a leak.
 */
export async function injectFault(site: InstalledSite, round: number): Promise<string> {
  if (round === 0) {
    await Promise.all(site.services.map((service) => restart(service, 'SIGKILL')));
    return 'all processes are killed';
  }
  const [name, inject] = Object.entries(faults)[round % (roundsInCycle / 2)] as [string, (typeof faults)[string]];
  const hitsLeader = round % 2 === 0;
  const member = site.members[hitsLeader ? 1 : 2] as Member;
  const leader = site.members[hitsLeader ? 1 : 0] as Member;
  await site.as('root', site.urls, async ({ maintenance }) => {
    await maintenance.moveLeader((await maintenance.status({ endpoint: leader.url })).memberId);
  });
  await inject(member);
  return `the ${hitsLeader ? 'leader' : 'follower'} ${name}`;
}
