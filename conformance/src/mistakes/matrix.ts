import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { nextBelow, type Random } from '@quorate/base';
import { type ServerKind, sleep } from '@quorate/harness';
import type { Cluster } from '../support/cluster.ts';
import { ClusterMember } from '../support/cluster-member.ts';
import { type Activity, installation, type RunningActivity, restore, type Site, untilAtWork } from './activities.ts';
import { countKeys, flagsOf, putKeys, runTool } from './support.ts';

/** The second activity begins while the first one is suspended in the middle of its work. */
export interface Cell {
  readonly first: Activity;
  readonly second: Activity;
  readonly killed: 'neither' | 'first' | 'second';
}

const BULK_KEYS = 100;
const BULK_VALUE_BYTES = 100_000;
/** Enough entries for several snapshots. */
const LAG_ENTRIES = 50;
/**
 * The second activity gets this time to do harm once it has reached the directory. It cannot be awaited, because it may
 * wait for the first one.
 */
const SUSPENSION_MS = 250;
const KILL_DELAY_MS_MAX = 60;
const ATTEMPTS_MAX = 5;

/**
 * Runs pairs of activities on the directory of one member of three, or on a new directory if the first one is a
 * restore.
 */
export class Matrix implements Site {
  dataDir: string;
  readonly backup: string;
  readonly servers: ClusterMember[] = [];
  private readonly cluster: Cluster;
  private readonly subject: ClusterMember;
  private readonly other: ClusterMember;
  /** It provides the ports of a second server, and the directory of a restore. */
  private readonly spare: ClusterMember;
  private readonly random: Random;
  private writes = 0;
  private acknowledged: string[] = [];

  private constructor(cluster: Cluster, spare: ClusterMember, random: Random) {
    this.cluster = cluster;
    [this.subject, this.other] = cluster.members as [ClusterMember, ClusterMember];
    this.spare = spare;
    this.random = random;
    this.dataDir = this.subject.dataDir;
    this.backup = `${this.dataDir}.db`;
  }

  static async prepare(cluster: Cluster, random: Random): Promise<Matrix> {
    const matrix = new Matrix(cluster, await cluster.prepareMember('quorate'), random);
    await putKeys(matrix.subject, 'bulk', BULK_KEYS, BULK_VALUE_BYTES);
    await runTool('etcdctl', `--endpoints=${matrix.subject.endpoint}`, 'snapshot', 'save', matrix.backup);
    await matrix.subject.stop();
    return matrix;
  }

  startServer(kind: ServerKind = this.subject.kind): ClusterMember {
    const { dataDir, subject, spare } = this;
    const { name, clientPort, peerPort, peerUrl } =
      dataDir === subject.dataDir && this.servers.length === 0 ? subject : spare;
    const server = new ClusterMember({ name, kind, dataDir, clientPort, peerPort, peerUrl });
    server.launch({ initialCluster: `${name}=${peerUrl}`, initialClusterState: 'new', token: 'matrix' }, flagsOf(kind));
    this.servers.push(server);
    return server;
  }

  async write(server: ClusterMember): Promise<void> {
    const key = `written${this.writes++}.`;
    if ((await server.call('KV.Put', { key: Buffer.from(key) })).ok) this.acknowledged.push(key);
  }

  /** Runs the cell until the activities have really overlapped, and checks all keys after each attempt. */
  async run(cell: Cell, onRepeat: () => void): Promise<void> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      if (attempt > 0) onRepeat();
      try {
        if (await this.attempt(cell)) return;
      } catch (error) {
        assert.fail(`${error}\n${this.servers.map((server) => server.logTail()).join('\n')}`);
      } finally {
        await this.stopServers();
      }
    }
    assert.fail(`${cell.first.name} was never seen at work`);
  }

  private async attempt(cell: Cell): Promise<boolean> {
    const isRestore = cell.first === restore;
    this.dataDir = (isRestore ? this.spare : this.subject).dataDir;
    this.acknowledged = [];
    if (isRestore) this.spare.removeData();
    else if (cell.first === installation || cell.second === installation) await this.leaveSubjectBehind();
    const first = cell.first.begin(this);
    const hasOverlapped = await untilAtWork(cell.first, first);
    await this.overlap(cell, first);
    await this.stopServers();
    if (isRestore && first.child.exit !== 0) await this.repeatRestore(cell);
    const server = this.startServer();
    await this.cluster.waitHealthy([server]);
    assert.equal(await countKeys(server, 'bulk'), BULK_KEYS);
    for (const key of this.acknowledged) assert.equal(await countKeys(server, key), 1, key);
    if (!isRestore) assert.deepEqual(await this.cluster.compareHashes([server, this.other]), []);
    return hasOverlapped;
  }

  /** After a restart the other members have only the entries after their last snapshot. */
  private async leaveSubjectBehind(): Promise<void> {
    for (let i = 0; i < LAG_ENTRIES; i++) await putKeys(this.other, 'lag', 1);
    const others = this.cluster.others(this.subject);
    await Promise.all(others.map((member) => member.kill().then(() => member.start())));
    await this.cluster.waitHealthy(others);
  }

  private async overlap(cell: Cell, first: RunningActivity): Promise<void> {
    first.child.signal('SIGSTOP');
    const second = cell.second.begin(this);
    const kill = async ({ child }: RunningActivity) => {
      await sleep(nextBelow(this.random, KILL_DELAY_MS_MAX));
      child.signal('SIGKILL');
      await child.exited;
    };
    if (second.child !== first.child) {
      await untilAtWork({ openFile: /\.lock$|\/snap\/db$/ }, second);
      await Promise.race([second.done, sleep(SUSPENSION_MS)]);
    }
    first.child.signal('SIGCONT');
    const kills = {
      neither: async () => {},
      first: () => kill(first),
      second: () => untilAtWork(cell.second, second).then(() => kill(second)),
    };
    // A server stops after its work, because the other activity may wait for it.
    const finish = async ({ child, done }: RunningActivity) => {
      await (first.child === second.child ? Promise.all([first.done, second.done]) : done);
      const serving = await Promise.all(this.servers.map((server) => server.status()));
      assert.ok(serving.filter(Boolean).length <= 1, 'two servers use one directory');
      child.signal('SIGTERM');
      await child.exited;
    };
    await Promise.all([kills[cell.killed](), finish(first), finish(second)]);
  }

  /** A restore that has not reported success must be complete, or repeatable. */
  private async repeatRestore({ second }: Cell): Promise<void> {
    // etcd does not know of the restore, and starts an empty cluster in the empty directory.
    if (second.name === "etcd's start") {
      this.spare.removeData();
      this.acknowledged = [];
    }
    if (!existsSync(`${this.dataDir}/member`)) assert.equal(await restore.begin(this).done, 0);
  }

  private async stopServers(): Promise<void> {
    for (const server of this.servers.splice(0)) {
      server.connection.close();
      await server.stop();
    }
  }
}
