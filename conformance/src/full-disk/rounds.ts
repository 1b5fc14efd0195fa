import assert from 'node:assert/strict';
import { run, serverProgram } from '@quorate/harness';
import { eventually, type Host, type Site, succeeds } from '../support/volume-site.ts';

/** Fills the volume of a member at a certain moment. The suite empties all volumes afterwards. */
export interface Round {
  readonly name: string;
  readonly members: readonly number[];
  readonly isQuick?: boolean;
  readonly run: (site: Site, host: Host) => Promise<void>;
}

const reserveBytesMax = 5 * 1024 * 1024;

/** Makes the log grow with a request that a member accepts on a full disk too. */
function growLog({ server }: Host): void {
  void succeeds(server.post('kv/deleterange', { key: btoa('d'.repeat(30_000)) }));
}

/** Fills the volume, but leaves the member the space of its reserve. */
async function fill(host: Host): Promise<void> {
  if ((await host.metric('quorate_disk_full')) === 0) host.volume.fill();
  await eventually('the disk to be full', async () => {
    if ((await host.metric('quorate_disk_full')) === 1) return true;
    if (host.volume.availableBytes > reserveBytesMax) host.volume.fill();
    growLog(host);
    return false;
  });
}

/** A member may free space and resume at any time, for example when it deletes a replaced database. */
function whileFull(host: Host, what: string, condition: () => Promise<boolean>): Promise<unknown> {
  return eventually(what, () => fill(host).then(condition));
}

const failsWith = (call: Promise<unknown>, message: RegExp): Promise<boolean> =>
  call.then(
    () => false,
    (error: Error) => message.test(error.message),
  );

/** Takes the space of the reserve too, until a change of the member waits. */
async function exhaust(host: Host): Promise<void> {
  await fill(host);
  const before = await host.metric('quorate_disk_no_space_total');
  await eventually('a change to wait', async () => {
    host.volume.fill();
    growLog(host);
    return ((await host.metric('quorate_disk_no_space_total')) ?? 0) > (before ?? 0);
  });
}

/** A single member serves reads and refuses puts. A cluster continues with another leader. */
async function checkService(site: Site, host: Host): Promise<void> {
  if (site.hosts.length === 1) {
    await site.verify(host);
    await whileFull(host, 'a refusal', () => {
      // Puts succeed until the allocated log is nearly used up.
      growLog(host);
      return failsWith(host.server.put('refused', ''), /disk of the member is full/);
    });
    return;
  }
  await whileFull(host, 'another leader', async () => (await site.waitLeader()) !== host);
  const count = site.acknowledged.length;
  await eventually('further writes', () => site.acknowledged.length > count + 3);
}

async function doctor({ server }: Host): Promise<string> {
  const program = serverProgram('quorate');
  assert.ok(program.found);
  const args = [...program.args, 'ctl', `--endpoints=${server.endpoint}`, 'doctor', '--quick', '-w', 'json'];
  const { stdout } = await run(program.command, args, { timeoutMs: 60_000 });
  assert.doesNotMatch(stdout, /replace the disk|"disk-hangs"/);
  return stdout;
}

export const rounds: readonly Round[] = [
  {
    name: 'while a member receives a snapshot',
    members: [3],
    async run(site) {
      const leader = await site.waitLeader();
      const host = site.hosts.find((one) => one !== leader) as Host;
      await host.stop('SIGKILL');
      for (let i = 0; i < 4; i++) await Promise.all(Array.from({ length: 30 }, () => leader.server.put('probe', '')));
      host.volume.fill(1024 * 1024);
      host.start();
      // After a recent snapshot the leader still has the entries.
      await eventually('the member to lack space or to catch up', () => host.logs(/the disk is full|ready to serve/));
    },
  },
  {
    name: 'under load, with the reserve',
    members: [1, 3],
    async run(site, host) {
      await fill(host);
      await checkService(site, host);
      const { header } = await host.server.post<{ header: { revision: string } }>('kv/deleterange', {
        key: btoa('probe'),
      });
      await host.server.post('kv/compaction', { revision: header.revision, physical: true });
      await whileFull(host, 'the finding', async () => (await doctor(host)).includes('"disk-full"'));
    },
  },
  {
    name: 'under load, without any space',
    members: [1, 3],
    isQuick: true,
    async run(site, host) {
      await exhaust(host);
      await checkService(site, host);
    },
  },
  {
    name: 'during a defragmentation',
    members: [1, 3],
    isQuick: true,
    async run(site, host) {
      const defragment = () => host.server.post('maintenance/defragment', {});
      await eventually('a defragmentation without room', () => {
        host.volume.fill(2 * 1024 * 1024);
        return failsWith(defragment(), /no space left/);
      });
      await fill(host);
      await checkService(site, host);
      host.volume.empty();
      // The later rounds then run on a database that has begun as a temporary file.
      await defragment();
    },
  },
  {
    name: 'before a start with the reserve',
    members: [1, 3],
    isQuick: true,
    async run(site, host) {
      await host.stop('SIGKILL');
      host.volume.fill();
      host.start();
      await eventually('the start to find the disk full', () => {
        // The log may still have allocated blocks from before the kill.
        growLog(host);
        return host.logs(/the disk is full/);
      });
      // A member of a cluster may need a snapshot, which does not fit.
      if (site.hosts.length === 1) await site.verify(host);
    },
  },
  {
    name: 'while a client saves a snapshot',
    members: [1, 3],
    async run(_, host) {
      await exhaust(host);
      const saved = fetch(`${host.server.clientUrl}/v3/maintenance/snapshot`, { method: 'POST', body: '{}' });
      host.volume.empty();
      assert.doesNotMatch(await (await saved).text(), /"error"/);
    },
  },
  ...(['SIGKILL', 'SIGTERM'] as const).map(
    (signal): Round => ({
      name: `before ${signal} and a start without any space`,
      members: [1, 3],
      async run(_, host) {
        await exhaust(host);
        await host.stop(signal);
        host.volume.fill();
        host.start();
        await eventually('the start to find the disk full', () => host.logs(/the disk is full/));
        if (signal === 'SIGKILL') return;
        await host.stop(signal);
        host.start();
      },
    }),
  ),
  {
    name: 'on all members',
    members: [3],
    async run(site) {
      await Promise.all(site.hosts.map(exhaust));
    },
  },
];
