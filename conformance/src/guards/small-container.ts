import { bytes, type Client, connect } from '@quorate/client';
import { prepareCluster, type RunningServer, spawnServer, waitUntil } from '@quorate/harness';
import { MEBIBYTE } from '../maintenance/memory.ts';
import type { Options } from '../options.ts';
import { snapshotArgs } from '../support/cluster.ts';
import type { Report } from '../support/report.ts';
import { errorText } from '../support/text.ts';
import { DATA, fill, inParallel, keyAt } from './data.ts';
import { MemoryCap, mebibytes, SMALL_CAP_BYTES } from './memory-cap.ts';
import { MemorySampler } from './memory-sampler.ts';
import { randomFor } from './plan.ts';

export const SMALL_CONTAINER = 'small container';
const VALUE_BYTES = 10_000;
const CALL_TIMEOUT_MS = 30_000;
const CATCH_UP_TIMEOUT_MS = 300_000;
/** The stopped member misses `missedEntries`. That is more than the leader keeps, so the member needs a snapshot. */
const LONG = { keys: 100_000, missedEntries: 16_000 };
const QUICK = { keys: 3000, missedEntries: 700 };

/** Puts, gets, pages through all keys and watches them, until it is stopped. */
class BusyClient {
  readonly counts = { puts: 0, gets: 0, 'keys in ranges': 0, events: 0 };
  readonly errors: string[] = [];
  private readonly client: Client;
  private readonly loops: Promise<void>[];
  private isStopped = false;

  constructor(endpoint: string, keys: number, seed: number) {
    this.client = connect(endpoint, { timeoutMs: CALL_TIMEOUT_MS });
    const { counts } = this;
    const space = this.client.withValues(bytes);
    const random = randomFor(seed, SMALL_CONTAINER);
    const anyKey = () => keyAt(DATA, random.below(keys));
    const put = async () => {
      await space.put(anyKey(), Buffer.alloc(VALUE_BYTES, counts.puts));
      counts.puts++;
    };
    const get = async () => {
      if ((await space.get(anyKey()))?.value.length !== VALUE_BYTES) throw new Error('a get returned a wrong value');
      counts.gets++;
    };
    const page = async () => {
      for await (const _ of space.range({ prefix: DATA })) counts['keys in ranges']++;
    };
    const watch = async () => {
      for await (const _ of space.watch({ prefix: DATA })) counts.events++;
    };
    this.loops = [watch, page, put, put, get, get, get, get].map((step) => this.repeat(step));
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await Promise.all([this.client.close(), ...this.loops]);
  }

  private async repeat(step: () => Promise<void>): Promise<void> {
    try {
      while (!this.isStopped) await step();
    } catch (error) {
      if (!this.isStopped) this.errors.push(errorText(error));
    }
  }
}

/** Three members with more data than memory. */
class SmallContainers {
  private readonly servers: RunningServer[];
  private readonly samplers: MemorySampler[];
  private readonly report: Report;
  private peakBytes = 0;

  constructor(servers: RunningServer[], report: Report) {
    this.servers = servers;
    this.report = report;
    this.samplers = servers.map((_, index) => new MemorySampler(() => servers[index]?.child.pid ?? 0));
  }

  async run({ quick, seed }: Options): Promise<void> {
    const { keys, missedEntries } = quick ? QUICK : LONG;
    const { servers } = this;
    const leader = await this.findLeader();
    const lagging = servers.findIndex((server) => server !== leader);
    const client = connect(leader.endpoint, { timeoutMs: CALL_TIMEOUT_MS });
    let busy: BusyClient | undefined;
    try {
      if (!(await this.step(`the members store ${keys} keys`, () => fill(client, DATA, keys, VALUE_BYTES)))) return;
      busy = new BusyClient(leader.endpoint, keys, seed);
      const { counts, errors } = busy;
      const steps: Record<string, () => Promise<unknown>> = {
        'a busy client reads all keys': () =>
          waitUntil('a whole range', CATCH_UP_TIMEOUT_MS, () => counts['keys in ranges'] >= keys || errors.length > 0),
        'a client receives a snapshot': () => this.download(client, keys * VALUE_BYTES),
        'a member receives a snapshot': () => this.lagAndCatchUp(client, lagging, missedEntries),
      };
      for (const [name, work] of Object.entries(steps)) if (!(await this.step(name, work))) return;
      const idle = Object.entries(counts).flatMap(([name, count]) => (count === 0 ? [`no ${name}`] : []));
      this.report.verdict(`${SMALL_CONTAINER}: the busy client is served`, [...errors, ...idle]);
      this.report.note(
        `${SMALL_CONTAINER}: ${Object.entries(counts)
          .map(([name, count]) => `${count} ${name}`)
          .join(', ')}`,
      );
    } finally {
      await Promise.all([busy?.stop(), client.close()]);
      this.report.note(`${SMALL_CONTAINER}: the largest memory was ${mebibytes(this.peakBytes)}`);
    }
  }

  stop(): void {
    for (const sampler of this.samplers) sampler.stop();
  }

  private async findLeader(): Promise<RunningServer> {
    for (const server of this.servers) {
      const { header, leader } = await server.post<{ header: { member_id: string }; leader: string }>(
        'maintenance/status',
        {},
      );
      if (header.member_id === leader) return server;
    }
    throw new Error('the cluster has no leader');
  }

  /** Runs a step, and checks that all members have survived it within the cap. Returns whether the run can go on. */
  private async step(name: string, work: () => Promise<unknown>): Promise<boolean> {
    const beganMs = performance.now();
    const problems: string[] = await work().then(
      () => [],
      (error: unknown) => [errorText(error)],
    );
    for (const [index, { child }] of this.servers.entries()) {
      if (child.exit !== undefined) problems.push(`member ${index + 1} ended (${child.exit})`);
    }
    const canGoOn = problems.length === 0;
    const peaks = this.samplers.map((sampler) => sampler.takePeakBytes());
    this.peakBytes = Math.max(this.peakBytes, ...peaks);
    if (Math.max(...peaks) > SMALL_CAP_BYTES) problems.push(`a member held ${mebibytes(Math.max(...peaks))}`);
    const seconds = ((performance.now() - beganMs) / 1000).toFixed(1);
    this.report.note(`${SMALL_CONTAINER}: ${name}: ${seconds} s, ${peaks.map(mebibytes).join(', ')}`);
    this.report.verdict(`${SMALL_CONTAINER}: ${name}`, problems);
    return canGoOn;
  }

  private async download(client: Client, bytesMin: number): Promise<void> {
    let received = 0;
    const signal = AbortSignal.timeout(CATCH_UP_TIMEOUT_MS);
    for await (const chunk of client.maintenance.snapshot({ signal })) received += chunk.length;
    if (received < bytesMin) throw new Error(`the snapshot has only ${received} bytes`);
  }

  private async lagAndCatchUp(client: Client, index: number, missedEntries: number): Promise<void> {
    const stopped = this.servers[index] as RunningServer;
    if (stopped.child.exit !== undefined) return;
    await stopped.stop();
    await inParallel(missedEntries, 64, (entry) => client.put('missed', String(entry)));
    await client.put('missed', 'all');
    const server = spawnServer(stopped.options);
    this.servers[index] = server;
    await waitUntil('the member to catch up', CATCH_UP_TIMEOUT_MS, async () => {
      if (this.servers.some(({ child }) => child.exit !== undefined)) throw new Error('a member ended');
      return (await server.get('missed', { serializable: true }).catch(() => undefined)) === 'all';
    });
    // The leader must have kept the writes of the busy client since the snapshot.
    await client.put('missed', 'none');
    const isCurrent = async () => (await server.get('missed', { serializable: true })) === 'none';
    await waitUntil('the member to follow the log', CATCH_UP_TIMEOUT_MS, isCurrent);
    const metrics = await (await fetch(`${server.clientUrl}/metrics`)).text();
    const snapshots = /^etcd_network_snapshot_receive_success\{.*\} (\d+)/m.exec(metrics)?.[1] ?? '0';
    if (snapshots !== '1') throw new Error(`the member has caught up with ${snapshots} snapshots`);
  }
}

export async function runSmallContainer(options: Options, report: Report): Promise<void> {
  const kind = options.serverUnderTest;
  const extraArgs = [
    `--quota-backend-bytes=${8192 * MEBIBYTE}`,
    ...(options.quick ? snapshotArgs(kind, 500, 100) : []),
  ];
  const members = await prepareCluster([kind, kind, kind], { extraArgs });
  const caps = members.map(({ membership }) => new MemoryCap(membership.name, SMALL_CAP_BYTES, options.mayUseCgroup));
  report.note(`${SMALL_CONTAINER}: memory cap ${caps[0]}`);
  const servers = members.map((member, index) => spawnServer((caps[index] as MemoryCap).applyTo(member)));
  const containers = new SmallContainers(servers, report);
  try {
    await Promise.all(servers.map((server) => server.waitHealthy()));
    await containers.run(options);
  } finally {
    containers.stop();
    await Promise.all(servers.map((server) => server.kill()));
    for (const cap of caps) cap.remove();
  }
}
