import { createServer } from 'node:http';
import { freePort, sleep } from '@quorate/harness';
import { PeerNetwork } from '@quorate/testing/network';
import type { Scenario } from '../autopilot/scenario.ts';
import { ctl, idOf, startAll, stopAll } from '../autopilot/site.ts';
import { on, outages, putAt, watchThree } from './faults.ts';
import { repeatDuring } from './repeat-during.ts';
import type { WatchedSite } from './watched-site.ts';

/** Each scenario takes members, the leader or the space of the database away. */
export const outageScenarios: readonly Scenario<WatchedSite>[] = [
  {
    name: 'the members die one after another, and their targets disappear',
    async run(site) {
      const [first, second, third] = await watchThree(site);
      const Remote = await idOf(third);
      await site.expectAlert('QuorateMemberDown', { Remote }, () => third.kill());
      await site.expectNoOthers();
      await site.expectAlert('QuorateClusterDown', { job: 'members' }, () => second.kill());
      second.start();
      await site.expectEnd('QuorateClusterDown');
      await ctl(first, '--command-timeout=30s', 'put', 'key', 'value');
      await site.expectAlert('QuorateClusterDown', { job: 'members' }, () => stopAll([first, second]));
      site.prometheus.setJobs({});
      await site.prometheus.whenEmpty('up');
      await site.expectAlert('QuorateClusterDown', { job: 'members' });
      await site.expectNoOthers();
    },
  },
  {
    name: 'a dead member is removed',
    async run(site) {
      const [leader, , dead] = await watchThree(site, '--strict-reconfig-check=false');
      const Remote = await idOf(dead);
      await site.expectAlert('QuorateMemberDown', { Remote }, () => dead.kill());
      await ctl(leader, 'member', 'remove', Remote);
      await site.expectEnd('QuorateMemberDown');
      await site.expectNoOthers();
    },
  },
  {
    name: 'a cluster has never started',
    async run(site) {
      await site.startSingle();
      await site.watch();
      const jobs = { quorate: [`127.0.0.1:${await freePort()}`] };
      await site.expectAlert('QuorateClusterDown', { job: 'quorate' }, () => site.prometheus.setJobs(jobs));
      await site.expectNoOthers();
    },
  },
  {
    name: 'the network cuts a member off',
    async run(site) {
      const network = new PeerNetwork();
      const machines = [await site.add(), await site.add(), await site.add()] as const;
      const ports = await Promise.all(
        machines.map(({ name, peerUrl }) => network.add(name, Number(new URL(peerUrl).port))),
      );
      const urls = ports.map((port) => `http://127.0.0.1:${port}`);
      const initialCluster = `--initial-cluster=${machines.map(({ name }, i) => `${name}=${urls[i]}`)}`;
      for (const [i, machine] of machines.entries())
        machine.flags = [initialCluster, `--initial-advertise-peer-urls=${urls[i]}`];
      try {
        await startAll(machines);
        for (const machine of machines) network.identify(await idOf(machine), machine.name);
        await site.watch();
        const [member] = machines;
        await site.expectAlert('QuorateMemberWithoutLeader', on(member), () => network.isolate(member.name, 'both'));
        network.heal();
        await site.expectEnd('QuorateMemberWithoutLeader');
        await site.expectNoOthers();
      } finally {
        await network.close();
      }
    },
  },
  {
    name: 'a member restarts with another quota',
    async run(site) {
      const [, , member] = await watchThree(site);
      const { flags } = member;
      const restart = async (...added: readonly string[]) => {
        await member.stop();
        member.flags = [...flags, ...added];
        member.start();
      };
      const labels = { job: 'members', setting: 'quota-backend-bytes' };
      await site.expectAlert('QuorateSettingsDiffer', labels, () => restart('--quota-backend-bytes=100000000'));
      await restart();
      await site.expectEnd('QuorateSettingsDiffer');
      await site.expectNoOthers(...outages);
    },
  },
  {
    name: 'a proxy before the metrics of a member fails',
    async run(site) {
      const [first, second, hidden] = await watchThree(site);
      const proxy = createServer(async (_, response) => {
        response.setHeader('content-type', 'text/plain; version=0.0.4');
        response.end(await (await fetch(`http://${hidden.endpoint}/metrics`)).text());
      });
      const instance = `127.0.0.1:${await freePort()}`;
      proxy.listen(Number(instance.split(':')[1]), '127.0.0.1');
      try {
        site.prometheus.setJobs({ members: [first.endpoint, second.endpoint, instance] });
        await site.prometheus.whenEmpty(`absent(etcd_server_id{instance="${instance}"})`);
      } finally {
        proxy.close().closeAllConnections();
      }
      await site.expectAlert('QuorateMemberNotScraped', { instance, server_id: await idOf(hidden) });
      await site.expectNoOthers();
    },
  },
  {
    name: 'the leadership keeps moving',
    async run(site) {
      const machines = await watchThree(site);
      const ids = await Promise.all(machines.map(idOf));
      const endpoints = `--endpoints=${machines.map(({ endpoint }) => endpoint)}`;
      let moves = 0;
      const move = async () => {
        await ctl(machines[0], endpoints, 'move-leader', ids[++moves % ids.length] as string);
        await sleep(500);
      };
      await repeatDuring([move], () => site.expectAlert('QuorateLeaderChangesOften', { job: 'members' }));
      await site.expectNoOthers();
    },
  },
  {
    name: 'keys fill the quota',
    async run(site) {
      const machine = await site.startSingle('--quota-backend-bytes=8000000');
      await site.watch();
      const large = putAt(machine, 'x'.repeat(100_000));
      await site.expectAlert('QuorateDatabaseNearlyFull', on(machine), async () => {
        for (let i = 0; i < 69; i++) await large();
      });
      await site.expectNoOthers();
      const full = { server_id: await idOf(machine) };
      await repeatDuring([large], () => site.expectAlert('QuorateDatabaseFull', full));
      await ctl(machine, 'free-space');
      await site.expectEnd('QuorateDatabaseFull');
      await site.expectEnd('QuorateDatabaseNearlyFull');
      await site.expectNoOthers();
    },
  },
];
