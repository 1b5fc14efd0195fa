// etcd's gRPC resolver reads the addresses of a service once, and then relies on one watch, which it never opens again.
import assert from 'node:assert/strict';
import { commandOf, run, toolProgram, waitUntil } from '@quorate/harness';
import { type Machine, TIMEOUT_MS } from '../autopilot/machine.ts';
import type { Scenario } from '../autopilot/scenario.ts';
import { restoreFlags, startAll } from '../autopilot/site.ts';
import { goProgram, prepare } from '../clients/programs.ts';
import type { DeploySite } from '../deploy/deploy-site.ts';
import { restoreFile, saveSnapshot } from './restore-file.ts';

const register = (member: Machine, address: string) =>
  member.put(`service/${address}`, JSON.stringify({ Addr: address }));

/** Starts a member and a resolver that knows the addresses `a` and `b`, and saves a snapshot of that state. */
async function start(site: DeploySite) {
  const program = goProgram('resolver');
  assert.equal(await prepare(program), undefined);
  const member = await site.startSingle();
  await register(member, 'a');
  const child = site.spawn('resolver', program.command, member.endpoint, 'service');
  const addresses = () => child.stdout.trim().split('\n').at(-1);
  const whenResolved = (wanted: string) =>
    waitUntil(`the addresses ${wanted}`, TIMEOUT_MS, () => addresses() === wanted);
  /** Expects that the resolver has given up, and keeps these addresses. */
  const whenStuck = async (stale: string) => {
    await waitUntil('the end of the watch', TIMEOUT_MS, () => /watch failed.*has been compacted/.test(child.stderr));
    assert.equal(addresses(), stale);
  };
  await whenResolved('[a]');
  await register(member, 'b');
  await whenResolved('[a b]');
  return { member, snapshot: await saveSnapshot(member), whenResolved, whenStuck };
}

async function startWithLoss(site: DeploySite) {
  const started = await start(site);
  await register(started.member, 'lost');
  await started.whenResolved('[a b lost]');
  return started;
}

async function restoreWithEtcdutl(member: Machine, snapshot: string, ...flags: readonly string[]): Promise<void> {
  await member.kill();
  member.removeData();
  const args = ['snapshot', 'restore', snapshot, ...restoreFlags(member, [member]), ...flags];
  const { exit, stderr } = await run(commandOf(toolProgram('etcdutl', '3.7')), args);
  assert.equal(exit, 0, stderr);
  await startAll([member]);
}

export const resolverScenarios: Scenario<DeploySite>[] = [
  {
    name: 'resolver: it goes on after a restore that has lost no write, and after one that has lost only other keys',
    isQuick: true,
    async run(site) {
      const { member, snapshot, whenResolved } = await start(site);
      await restoreFile(member, snapshot);
      await register(member, 'c');
      await whenResolved('[a b c]');
      const second = await saveSnapshot(member);
      for (const value of ['1', '2', '3']) await member.put('other', value);
      await restoreFile(member, second);
      await register(member, 'd');
      await whenResolved('[a b c d]');
    },
  },
  {
    name: 'resolver: it logs the compaction if it has seen a lost address, and keeps that address',
    async run(site) {
      const { member, snapshot, whenStuck } = await startWithLoss(site);
      await restoreFile(member, snapshot);
      await register(member, 'c');
      await whenStuck('[a b lost]');
    },
  },
  {
    name: "resolver: after etcd's plain restore it keeps a lost address and misses a new one",
    needs: ['etcd37'],
    async run(site) {
      site.kind = 'etcd37';
      const { member, snapshot, whenResolved } = await startWithLoss(site);
      await restoreWithEtcdutl(member, snapshot);
      for (const address of ['c', 'd']) await register(member, address);
      await whenResolved('[a b d lost]');
    },
  },
  {
    name: "resolver: after etcd's restore with --mark-compacted it stops, even if no write is lost",
    needs: ['etcd37'],
    async run(site) {
      site.kind = 'etcd37';
      const { member, snapshot, whenStuck } = await start(site);
      await restoreWithEtcdutl(member, snapshot, '--bump-revision=1000', '--mark-compacted');
      await register(member, 'c');
      await whenStuck('[a b]');
    },
  },
];
