import assert from 'node:assert/strict';
import { prepareCluster, type RunningServer, type SmallVolume, sleep, spawnServer, waitUntil } from '@quorate/harness';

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
export class Host {
  readonly volume: SmallVolume;
  server: RunningServer;
  private isStopped = false;

  constructor(volume: SmallVolume, server: RunningServer) {
    this.volume = volume;
    this.server = server;
  }

  /** Returns undefined if the member does not respond. @throws if it has exited by itself */
  async metric(name: string): Promise<number | undefined> {
    this.checkRunning();
    const init = { signal: AbortSignal.timeout(2000) };
    const text = await fetch(`${this.server.clientUrl}/metrics`, init)
      .then((response) => response.text())
      .catch(() => '');
    const value = new RegExp(`^${name}(?:\\{.*\\})? (.+)$`, 'm').exec(text)?.[1];
    return value === undefined ? undefined : Number(value);
  }

  checkRunning(): void {
    assert.ok(this.isStopped || this.server.child.exit === undefined, `a member has exited:\n${this.server.logTail()}`);
  }

  logs(pattern: RegExp): boolean {
    this.checkRunning();
    return pattern.test(this.server.child.log);
  }

  async stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    this.checkRunning();
    this.isStopped = true;
    const exit = await this.server.child.stop(signal, timeoutMs);
    assert.ok(exit === `signal ${signal}` || exit === 0, `the stop has ended with ${exit}:\n${this.server.logTail()}`);
    assert.doesNotMatch(this.server.child.log, /"level":"fatal"|healed the/);
  }

  async kill(): Promise<void> {
    this.isStopped = true;
    await this.server.kill();
  }

  start(): void {
    this.server = spawnServer(this.server.options);
    this.isStopped = false;
  }
}

/** A cluster on small volumes, with writers at each member. */
export class Site {
  readonly hosts: readonly Host[];
  readonly acknowledged: string[] = [];
  readonly load: Load;
  private writers: Promise<void>[] = [];
  private isLoadEnded = false;

  private constructor(hosts: readonly Host[], load: Load) {
    this.hosts = hosts;
    this.load = load;
  }

  static async start(volumes: readonly SmallVolume[], load: Load, flags: readonly string[] = []): Promise<Site> {
    const members = await prepareCluster(
      volumes.map(() => 'quorate'),
      { extraArgs: [...fastArgs, ...flags] },
    );
    const hostOn = (volume: SmallVolume, i: number) =>
      new Host(volume, spawnServer({ ...(members[i] ?? assert.fail()), dataDir: `${volume.path}/data` }));
    return new Site(volumes.map(hostOn), load);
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

  async leader(): Promise<Host> {
    let leader: Host | undefined;
    await eventually('a leader', async () => {
      for (const host of this.hosts) if ((await host.metric('etcd_server_is_leader')) === 1) leader = host;
      return leader !== undefined;
    });
    return leader as Host;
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

  async close(): Promise<void> {
    await Promise.all([this.endLoad(), ...this.hosts.map((host) => host.kill())]);
  }
}
