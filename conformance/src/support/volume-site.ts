import assert from 'node:assert/strict';
import { type RunningServer, type SmallVolume, sleep, waitUntil } from '@quorate/harness';
import { ClusterMember, type MemberConfig } from './cluster-member.ts';
import { initialCluster, MemberGroup } from './member-group.ts';

const timeoutMs = 60_000;
const fastArgs = [
  '--snapshot-count=50',
  '--snapshot-catchup-entries=50',
  '--election-timeout=500',
  '--heartbeat-interval=50',
];

export const eventually = (what: string, condition: () => boolean | Promise<boolean>): Promise<unknown> =>
  waitUntil(what, timeoutMs, condition, 50);

export const succeeds = (call: Promise<unknown>): Promise<boolean> =>
  call.then(
    () => true,
    () => false,
  );

/** The puts of a site. Each put has a new key, and the key decides its value. */
export interface Load {
  readonly writersPerHost: number;
  readonly pauseMs: number;
  readonly valueFor: (key: string) => string;
}

/** A member on a volume of its own. */
export class Host extends ClusterMember {
  readonly volume: SmallVolume;
  /** The site starts each host at once. */
  declare server: RunningServer;

  constructor(config: MemberConfig, volume: SmallVolume) {
    super(config);
    this.volume = volume;
  }

  /** Returns undefined if the member does not respond. @throws if it has exited by itself */
  override metric(name: string): Promise<number | undefined> {
    this.checkRunning();
    return super.metric(name).catch(() => undefined);
  }

  /** Ends a wait early that a member can no longer satisfy. */
  checkRunning(): void {
    assert.ok(!this.child.hasExitedByItself, this.logTail());
  }

  logs(pattern: RegExp): boolean {
    this.checkRunning();
    return pattern.test(this.child.log);
  }

  override async stop(signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<void> {
    await this.child.stop(signal, timeoutMs);
    assert.doesNotMatch(this.child.log, /"level":"fatal"|healed the/);
  }
}

/** A cluster on small volumes, with writers at each member. */
export class Site extends MemberGroup<Host> {
  readonly hosts: readonly Host[] = this.prepared;
  readonly acknowledged: string[] = [];
  readonly load: Load;
  private writers: Promise<void>[] = [];
  private isLoadEnded = false;

  private constructor(volumes: readonly SmallVolume[], load: Load) {
    const paths = volumes.map(({ path }) => path);
    super((config, i) => new Host(config, volumes[i] as SmallVolume), {
      directory: paths[0] as string,
      volumes: paths,
    });
    this.load = load;
  }

  static async start(volumes: readonly SmallVolume[], load: Load, flags: readonly string[] = []): Promise<Site> {
    const site = new Site(volumes, load);
    while (site.hosts.length < volumes.length) await site.prepareMember('quorate');
    for (const host of site.hosts) {
      host.flags = [initialCluster(site.hosts), ...fastArgs, ...flags];
      host.start();
    }
    return site;
  }

  beginLoad(): void {
    this.writers = this.hosts.flatMap((host, i) =>
      Array.from({ length: this.load.writersPerHost }, (_, writer) => this.write(host, `key/${i}/${writer}/`)),
    );
  }

  async endLoad(): Promise<void> {
    this.isLoadEnded = true;
    await Promise.all(this.writers);
  }

  private async write(host: Host, prefix: string): Promise<void> {
    for (let count = 0; !this.isLoadEnded; count++) {
      const key = `${prefix}${count}`;
      const isAcknowledged = await succeeds(host.server.put(key, this.load.valueFor(key)));
      if (isAcknowledged) this.acknowledged.push(key);
      await sleep(isAcknowledged ? this.load.pauseMs : 100);
    }
  }

  /** Waits until each member is healthy, has its reserve, and accepts a write. */
  async whenRecovered(): Promise<void> {
    for (const host of this.hosts) {
      const hasRoom = async () =>
        (await host.metric('quorate_disk_full')) === 0 && ((await host.metric('quorate_disk_reserve_bytes')) ?? 0) > 0;
      await eventually(
        'a member to resume',
        async () =>
          (await hasRoom()) && (await host.server.isHealthy()) && (await succeeds(host.server.put('probe', ''))),
      );
    }
  }

  /** Checks with a linearizable read that the member has every acknowledged write. */
  async verify({ server }: Host): Promise<void> {
    const expected = [...this.acknowledged];
    let kvs: { key: string; value: string }[] = [];
    const read = async () => {
      ({ kvs = [] } = await server.post<{ kvs?: typeof kvs }>('kv/range', {
        key: btoa('key/'),
        range_end: btoa('key0'),
      }));
    };
    await eventually('a linearizable read', () => succeeds(read()));
    const values = new Map(kvs.map(({ key, value }) => [atob(key), atob(value)]));
    assert.deepEqual(
      expected.filter((key) => values.get(key) !== this.load.valueFor(key)),
      [],
      'acknowledged writes are lost',
    );
  }

  override async close(): Promise<void> {
    await Promise.all([this.endLoad(), super.close()]);
  }
}
