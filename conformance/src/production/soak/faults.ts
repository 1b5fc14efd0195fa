import { rmSync } from 'node:fs';
import { sleep } from '@quorate/harness';
import { damageFiles } from '../../autopilot/files.ts';
import type { InstalledSite, Member } from './installed-site.ts';

const pauseMs = 5000;

const faults: Readonly<Record<string, (member: Member) => Promise<void>>> = {
  'is killed': (member) => member.restart('SIGKILL'),
  'is wiped': (member) => member.restart('SIGKILL', () => rmSync(member.dataDir, { recursive: true })),
  'is restarted': (member) => member.restart('SIGTERM'),
  'has damaged files': (member) =>
    member.restart('SIGKILL', () => damageFiles({ dataDir: member.dataDir, hasConfigFile: false })),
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
    await Promise.all(site.services.map((service) => service.restart('SIGKILL')));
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
