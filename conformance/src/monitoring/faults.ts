import assert from 'node:assert/strict';
import { closeSync, openSync, readFileSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { errorReply, MockS3 } from '@quorate/backup/testing';
import { connect } from '@quorate/client';
import { freePort, SmallVolume, sleep, slowDisk, waitUntil } from '@quorate/harness';
import { damageFiles, mount, rotValue, unmount, walOf } from '../autopilot/files.ts';
import { commonInstance } from '../autopilot/history-scenarios.ts';
import { type Machine, TIMEOUT_MS } from '../autopilot/machine.ts';
import type { Scenario } from '../autopilot/scenario.ts';
import { ctl, idOf, startAll, stopAll, type Three, whenWhole } from '../autopilot/site.ts';
import { Target } from '../backup/target.ts';
import { initialCluster } from '../support/member-group.ts';
import { CertificateAuthority, type LeafOptions } from '../tls/certificates.ts';
import { repeatDuring } from './repeat-during.ts';
import type { WatchedSite } from './watched-site.ts';

export const on = ({ endpoint }: Machine) => ({ instance: endpoint });

/** Starts three members without the autopilot, and Prometheus. The first of the returned members leads. */
export async function watchThree(site: WatchedSite, ...flags: readonly string[]): Promise<Three> {
  const machines = await site.addThree(flags);
  await startAll(machines);
  await ctl(
    machines[0],
    `--endpoints=${machines[1].endpoint},${machines[2].endpoint}`,
    'move-leader',
    await idOf(machines[0]),
  );
  await site.watch();
  return machines;
}

/** These alerts may fire in each scenario that stops a member. */
export const outages = ['QuorateClusterDown', 'QuorateMemberDown', 'QuorateMemberWithoutLeader'];

/** Returns a step of a light load. */
export const putAt =
  (machine: Machine, value = 'value') =>
  async () => {
    await machine.call('KV.Put', { key: Buffer.from('key'), value: Buffer.from(value) });
    await sleep(50);
  };

async function withSlowDisk(machine: Machine, delayMs: number, work: () => Promise<void>): Promise<void> {
  const end = await slowDisk(machine.server ?? assert.fail(), delayMs);
  await work().finally(end);
}

const slowMembers: readonly Scenario<WatchedSite>[] = [
  {
    name: 'a disk hangs',
    async run(site) {
      const [leader, follower] = await watchThree(site);
      await withSlowDisk(follower, 10 * TIMEOUT_MS, async () => {
        await repeatDuring([putAt(leader)], () => site.expectAlert('QuorateMemberUnhealthy', on(follower)));
        const large = putAt(leader, 'x'.repeat(1_000_000));
        await repeatDuring([large], () => site.expectAlert('QuorateMemberStalled', on(follower)));
      });
      await site.expectEnd('QuorateMemberStalled');
      await site.expectEnd('QuorateMemberUnhealthy');
      await site.expectNoOthers('QuorateMemberSlow', 'QuorateDiskSlow');
    },
  },
  {
    name: 'a disk is slow, and its member is removed',
    async run(site) {
      const [leader, follower] = await watchThree(site);
      const member = await idOf(follower);
      await repeatDuring([putAt(leader)], () =>
        withSlowDisk(follower, 300, async () => {
          await site.expectAlert('QuorateMemberSlow', { member, cause: 'disk' });
          await site.expectAlert('QuorateDiskSlow', on(follower));
          const median = `histogram_quantile(0.5, rate(etcd_disk_wal_fsync_duration_seconds_bucket[10s]))`;
          const slow = await site.prometheus.query(`${median} > 0.256 < 0.512`);
          assert.deepEqual(
            slow.map(({ metric }) => metric.instance),
            [follower.endpoint],
          );
          follower.allowExit();
          await ctl(leader, 'member', 'remove', member);
        }),
      );
      await site.expectEnd('QuorateMemberSlow');
      const series = ['To', 'From', 'Remote', 'member', 'server_id'].map((label) => `count({${label}="${member}"})`);
      await site.prometheus.whenEmpty(series.join(' or '));
      await site.expectNoOthers();
    },
  },
  {
    name: 'a member is throttled',
    async run(site) {
      const [leader, follower] = await watchThree(site);
      // A CPU limit stops a process in the same way.
      const throttle = async () => {
        follower.server?.child.signal('SIGSTOP');
        await sleep(700);
        follower.server?.child.signal('SIGCONT');
        await sleep(500);
      };
      await repeatDuring([putAt(leader), throttle], async () => {
        await site.expectAlert('QuorateMemberSlow', { member: await idOf(follower), cause: 'event-loop' });
        await site.expectAlert('QuorateMemberBusy', on(follower));
      });
      await site.expectEnd('QuorateMemberBusy');
      await site.expectEnd('QuorateMemberSlow');
      await site.expectNoOthers();
    },
  },
];

const damagedData: readonly Scenario<WatchedSite>[] = [
  {
    name: 'each member founds a cluster of its own',
    async run(site) {
      for (const machine of [await site.add(), await site.add()]) await startAll([machine]);
      await site.watch();
      await site.expectAlert('QuorateSeparateClusters', { job: 'members' });
      await site.expectNoOthers();
    },
  },
  {
    name: 'members boot without their volumes, and one gets its volume back',
    async run(site) {
      const machines = await site.found();
      const [first] = machines;
      await first.put('key', 'real');
      await commonInstance(machines);
      await site.watch();
      await site.expectAlert('QuorateTwoHistories', { job: 'members' }, async () => {
        await stopAll(machines);
        for (const machine of machines) unmount(machine);
        await startAll(machines);
        await first.put('key', 'from the empty cluster');
        await commonInstance(machines);
        await first.kill();
        mount(first);
        first.start();
      });
      await site.expectNoOthers(...outages);
    },
  },
  {
    name: 'a value changes on one member',
    async run(site) {
      const [, follower] = await watchThree(site, '--corrupt-check-time=2s');
      await follower.put('key', 'a rotting value');
      await site.expectAlert('QuorateDataDiffers', { server_id: await idOf(follower) }, async () => {
        await follower.stop();
        rotValue(follower, 'a rotting value');
        follower.start();
      });
      await site.expectNoOthers(...outages);
    },
  },
  {
    name: 'the autopilot repairs a member',
    async run(site) {
      const machines = await site.found();
      const [machine] = machines;
      await machine.put('key', 'value');
      await site.watch();
      await site.expectAlert('QuorateMemberRepaired', on(machine), async () => {
        await machine.stop();
        damageFiles(machine);
        machine.start();
      });
      await whenWhole(machines);
      await machine.stop();
      await site.expectEnd('QuorateMemberRepaired');
      await site.expectAlert('QuorateMemberRepaired', on(machine), () => machine.start());
      await site.expectNoOthers(...outages);
    },
  },
  {
    name: 'the database and the log of a single member rot',
    async run(site) {
      const machine = await site.startSingle('--scrub-interval=2s');
      await machine.put('key', 'value');
      await site.watch();
      await site.expectAlert('QuorateFilesHealed', on(machine), async () => {
        await machine.stop();
        writeFileSync(`${machine.dataDir}/member/snap/db`, Buffer.alloc(8192, 0xff), { flag: 'r+' });
        machine.start();
      });
      await site.expectAlert('QuorateDiskDamaged', { ...on(machine), place: 'log' }, async () => {
        await machine.put('key', 'rotting');
        await machine.put('key', 'later');
        const path = `${walOf(machine)}/0000000000000000-0000000000000000.wal`;
        const log = readFileSync(path);
        writeFileSync(path, log.subarray(0, log.indexOf('rotting') + 1).fill('R', log.indexOf('rotting')), {
          flag: 'r+',
        });
      });
      await site.expectAlert('QuoratePagesDamaged', on(machine), async () => {
        await machine.put('cold', 'cold value'.padEnd(3000));
        for (let i = 0; i < 5; i++) await machine.put('key', 'later'.padEnd(3000));
        // Afterwards neither the memory nor an older checkpoint has a good copy of the page.
        await ctl(machine, 'defrag');
        const path = `${machine.dataDir}/member/snap/db`;
        const file = openSync(path, 'r+');
        writeSync(file, 'rotten', readFileSync(path).indexOf('cold value'));
        closeSync(file);
      });
      await site.expectNoOthers(...outages);
    },
  },
];

const resources: readonly Scenario<WatchedSite>[] = [
  {
    name: 'another program fills the disk',
    async run(site) {
      const volume = await SmallVolume.mount('tmpfs', 64);
      const machine = await site.startSingle(`--data-dir=${volume.path}/data`);
      await site.watch();
      await site.expectAlert('QuorateDiskNearlyFull', on(machine), () => volume.fill(10_000_000));
      volume.fill();
      const large = putAt(machine, 'x'.repeat(100_000));
      await repeatDuring([large], () => site.expectAlert('QuorateDiskFull', on(machine)));
      volume.empty();
      await site.expectEnd('QuorateDiskFull');
      await site.expectEnd('QuorateDiskNearlyFull');
      await site.expectNoOthers();
      await volume.close();
    },
  },
  {
    name: 'keys fill the memory',
    async run(site) {
      const machine = await site.startSingle('--memory-limit=128MiB');
      await site.watch();
      let keys = 0;
      const newPut = () => ({ request_put: { key: Buffer.from(`${keys++}`.padEnd(1000, 'k')) } });
      const fillTo = async (share: number) => {
        const limit = (await machine.metric('quorate_memory_index_limit_bytes')) ?? assert.fail();
        while (((await machine.metric('quorate_memory_index_bytes')) ?? 0) < share * limit) {
          const result = await machine.call('KV.Txn', { success: Array.from({ length: 100 }, newPut) }, TIMEOUT_MS);
          assert.ok(result.ok, JSON.stringify(result));
        }
      };
      await site.expectAlert('QuorateKeyMemoryLow', on(machine), () => fillTo(0.55));
      await site.expectAlert('QuorateKeyMemoryFull', on(machine), () => fillTo(0.97));
      await site.expectEnd('QuorateKeyMemoryLow');
      await site.expectNoOthers();
    },
  },
  {
    name: 'a program reaches its write limit',
    async run(site) {
      const machine = await site.startSingle('--write-limits=name=events prefix=k keys=10 mode=enforce');
      await site.watch();
      const limit = { name: 'events', resource: 'keys' };
      await site.expectAlert('QuorateWriteLimitNear', limit, async () => {
        for (let i = 0; i < 9; i++) await machine.put(`k${i}`, '');
      });
      await site.expectNoOthers();
      await machine.put('k9', '');
      await repeatDuring([putAt(machine)], () => site.expectAlert('QuorateWritesRejected', limit));
      await site.expectEnd('QuorateWritesRejected');
      await site.expectNoOthers();
    },
  },
  {
    name: 'a certificate expires',
    async run(site) {
      const machine = await site.add();
      // The warning has begun, and lasts for 80 seconds.
      const lifetime = { fromMs: Date.now() - 320_000, toMs: Date.now() + 80_000 };
      machine.flags = [initialCluster([machine]), ...(await site.tlsFlags(machine, lifetime))];
      await startAll([machine]);
      await site.watch();
      const labels = { ...on(machine), use: 'client' };
      await site.expectAlert('QuorateCertificateEndsSoon', labels);
      await site.expectNoOthers();
      await site.expectAlert('QuorateCertificateEndsVerySoon', labels);
      await site.expectEnd('QuorateCertificateEndsSoon');
      await site.expectAlert('QuorateCertificateExpired', labels);
      await machine.stop();
      const isDown = async () => (await site.prometheus.query('max_over_time(up[10s]) == 0')).length > 0;
      await waitUntil('several failed scrapes', TIMEOUT_MS, isDown, 250);
      await site.expectAlert('QuorateCertificateExpired', labels);
      await site.writeCertificate(machine);
      machine.start();
      await site.expectEnd('QuorateCertificateExpired');
      await site.expectNoOthers(...outages);
    },
  },
  {
    name: 'a client connects with a certificate that ends soon',
    async run(site) {
      const [machine, port] = [await site.add(), await freePort()];
      const authority = await CertificateAuthority.create(site.directory, 'ca');
      const [server, ca] = [await authority.issue('server'), authority.file];
      machine.flags = [
        initialCluster([machine]),
        `--listen-client-urls=http://${machine.endpoint},https://127.0.0.1:${port}`,
        ...[`--cert-file=${server.cert}`, `--key-file=${server.key}`, `--trusted-ca-file=${ca}`, '--client-cert-auth'],
      ];
      await startAll([machine]);
      await site.watch();
      const connectWith = async (lifetime?: LeafOptions['lifetime']) => {
        const { cert, key } = await authority.issue('app', { lifetime });
        const client = connect(`https://127.0.0.1:${port}`, { tls: { ca, cert, key } });
        await client.get('key').finally(() => client.close());
      };
      const lifetime = { fromMs: Date.now() - 100 * TIMEOUT_MS, toMs: Date.now() + 10 * TIMEOUT_MS };
      await site.expectAlert('QuorateUserCertificateEndsSoon', { job: 'members' }, () => connectWith(lifetime));
      await connectWith();
      await site.expectEnd('QuorateUserCertificateEndsSoon');
      await site.expectNoOthers();
    },
  },
];

const backups: readonly Scenario<WatchedSite>[] = [
  {
    name: 'a backup job loses its cluster, ends, and disappears',
    async run(site) {
      const machine = await site.startSingle();
      const job = await site.startJob(machine);
      await job.whenSaved(1);
      await site.watch(job);
      await site.expectAlert('QuorateBackupOld', { job: 'saver' }, () => machine.stop());
      machine.start();
      await site.expectEnd('QuorateBackupOld');
      await site.expectAlert('QuorateBackupDown', { job: 'saver' }, () => job.kill());
      // Kubernetes replaces a pod by one with another address.
      const next = await site.startJob(machine);
      site.prometheus.setJobs({ saver: [next.metricsAddress] });
      await site.expectEnd('QuorateBackupDown');
      await site.expectAlert('QuorateBackupDown', { job: 'saver' }, () => site.prometheus.setJobs({}));
      await site.expectNoOthers(...outages);
    },
  },
  {
    name: 'a backup job has never started',
    async run(site) {
      const machine = await site.startSingle();
      await site.watch();
      const jobs = { members: [machine.endpoint], 'quorate-backup': [`127.0.0.1:${await freePort()}`] };
      await site.expectAlert('QuorateBackupDown', { job: 'quorate-backup' }, () => site.prometheus.setJobs(jobs));
      await site.expectNoOthers();
    },
  },
  {
    name: 'a backup job may not read its snapshots',
    async run(site) {
      const s3 = await new MockS3().start();
      const denied = errorReply(403, 'AccessDenied');
      s3.inject('GetObject', (serve, { key }) => (key.includes('/snapshots/') ? denied : serve()), 10_000);
      try {
        const target = new Target('s3://bucket', s3.env);
        await site.watch(await site.startJob(await site.startSingle(), [], { target }));
        await site.expectAlert('QuorateBackupUnchecked', { job: 'saver' });
        await site.expectNoOthers();
      } finally {
        s3.stop();
      }
    },
  },
  {
    name: 'a file of the backup is deleted',
    async run(site) {
      const machine = await site.startSingle();
      const job = await site.startJob(machine);
      const { timeline } = await job.whenSaved(1);
      await site.watch(job);
      await site.expectAlert('QuorateBackupIncomplete', { job: 'saver' }, async () => {
        for (const path of site.target.snapshots(timeline)) rmSync(path);
        await machine.put('key', 'value');
      });
      await site.expectNoOthers();
    },
  },
];

/** Each scenario causes real faults, and waits for their alerts. */
export const faultScenarios = [slowMembers, damagedData, resources, backups].flat();
