import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { nextBelow, type Random, SeededRandom } from '@quorate/base';
import {
  launch,
  launchFresh,
  type RunningServer,
  removeScratchDir,
  type ServerKind,
  scratchDir,
  serverProgram,
  sleep,
  startAndKill,
} from '@quorate/harness';
import { reusablePorts } from '@quorate/testing/network';
import { Connection } from '../grpc/connection.ts';
import type { Message } from '../grpc/services.ts';
import type { Options } from '../options.ts';
import { unifiedDiff } from '../support/diff.ts';
import type { Report } from '../support/report.ts';
import { errorText } from '../support/text.ts';
import { compareDumps, type Dump, dump } from './inspect.ts';
import { type Acknowledged, Worker } from './load.ts';
import { applyChanges, formatState, hasEffect, type State, sameState } from './model.ts';
import { OfflineChecks } from './offline.ts';

const WORKERS = 10;
/** The number of rounds that use one data directory. */
const ROUNDS_PER_FIXTURE = 8;
const LOAD_MS_MAX = 1200;
const OLD_READS = 6;
const QUICK_ROUNDS = 4;
const DOWNGRADE_REFUSAL = /cluster cannot be downgraded|invalid downgrade; server version is lower/;

interface Fixture {
  readonly directory: string;
  readonly workers: readonly Worker[];
  server: RunningServer;
  /** The revision of the store at the last check. */
  revision: number;
}

class KillSuite {
  private readonly options: Options;
  private readonly report: Report;
  private readonly random: Random;
  private readonly offline: OfflineChecks;
  private acknowledged = 0;
  private readonly skippedKinds = new Set<ServerKind>();

  constructor(options: Options, report: Report) {
    this.options = options;
    this.report = report;
    this.offline = new OfflineChecks(report);
    this.random = new SeededRandom(options.seed);
  }

  private openers(): ServerKind[] {
    return this.options.openWith.filter(
      (kind) => !this.report.lacks(`kill: opening with ${kind}`, serverProgram(kind)),
    );
  }

  async run(): Promise<void> {
    const openers = this.openers();
    const underTest = this.options.serverUnderTest;
    let fixture: Fixture | undefined;
    const rounds = this.options.quick ? Math.min(this.options.rounds, QUICK_ROUNDS) : this.options.rounds;
    for (let round = 1; round <= rounds; round++) {
      const name = `kill seed ${this.options.seed} round ${round}`;
      try {
        fixture ??= await this.createFixture(underTest);
        await this.round(name, fixture, openers);
        if (round % ROUNDS_PER_FIXTURE === 0) fixture = await this.closeFixture(fixture);
        const writer = openers[round % openers.length];
        if (writer !== undefined) await this.reverseRound(`${name} (${writer} writes, ${underTest} opens)`, writer);
      } catch (error) {
        const log = fixture?.server.child.exit === undefined ? '' : `\n${fixture.server.logTail()}`;
        this.report.fail(name, `${errorText(error)}${log}`);
        // The state after a failed check is no basis for later rounds, so the next round begins with an empty data
        // directory.
        if (fixture !== undefined) fixture = await this.closeFixture(fixture);
      }
    }
    if (fixture !== undefined) await this.closeFixture(fixture);
    const { logs, entries, databases, hashes } = this.offline.counts;
    this.report.note(
      `kill: ${this.acknowledged} requests acknowledged; offline ${logs} logs of ${entries} entries, ${databases} databases, ${hashes} hashes`,
    );
  }

  private async createFixture(kind: ServerKind): Promise<Fixture> {
    const directory = scratchDir('kill');
    // About half of the fixtures make Raft snapshots often, so that recovery also begins with snapshots and truncated
    // logs.
    const extraArgs = nextBelow(this.random, 2) === 0 ? ['--snapshot-count=300'] : [];
    const server = await launchFresh(kind, directory, extraArgs);
    const workers = Array.from(
      { length: WORKERS },
      (_, index) => new Worker(index, new SeededRandom(this.random.nextUint32())),
    );
    return { directory, workers, server, revision: 1 };
  }

  private async closeFixture(fixture: Fixture): Promise<undefined> {
    await fixture.server.kill();
    if (!this.options.keep) removeScratchDir(fixture.directory);
    return undefined;
  }

  /** Runs load, kills the server with kill -9, and checks the data after its restart. */
  private async round(name: string, fixture: Fixture, openers: readonly ServerKind[]): Promise<void> {
    await this.loadAndKill(fixture);
    const copyPath = this.copyData(fixture);
    await this.restart(fixture);
    const connection = new Connection(fixture.server.endpoint);
    try {
      const found = await dump(connection);
      this.checkWorkers(name, fixture, found);
      await this.checkOldReads(name, fixture, found, connection);
      this.report.verdict(
        `${name}: files read by offline tools`,
        await this.offline.check(copyPath('check'), connection),
      );
      for (const kind of openers) await this.checkCopy(`${name}: opened by ${kind}`, kind, copyPath(kind), found);
    } finally {
      connection.close();
    }
  }

  private async reverseRound(name: string, writer: ServerKind): Promise<void> {
    const fixture = await this.createFixture(writer);
    try {
      await this.loadAndKill(fixture);
      const copyPath = this.copyData(fixture);
      fixture.server = await launch(fixture.server.options);
      const connection = new Connection(fixture.server.endpoint);
      const found = await dump(connection);
      connection.close();
      this.checkWorkers(`${name}: its own recovery`, fixture, found);
      await this.checkCopy(name, this.options.serverUnderTest, copyPath('under-test'), found);
    } finally {
      await this.closeFixture(fixture);
    }
  }

  private async loadAndKill(fixture: Fixture): Promise<void> {
    const connection = new Connection(fixture.server.endpoint);
    let stopping = false;
    const working = fixture.workers.map((worker) => {
      worker.forgetLease();
      return worker.run(connection, () => stopping);
    });
    const outcome = Promise.all(working);
    await Promise.race([sleep(nextBelow(this.random, LOAD_MS_MAX)), outcome]);
    await fixture.server.kill();
    stopping = true;
    await outcome;
    connection.close();
  }

  /** Copies the data directory once for each name, before any server opens it. Returns the path of a copy. */
  private copyData(fixture: Fixture): (name: string) => string {
    const source = fixture.server.dataDir;
    const copies = new Map<string, string>();
    for (const name of [...this.options.openWith, 'under-test', 'check']) {
      const target = join(fixture.directory, `copy-${name}`);
      spawnSync('rm', ['-rf', target]);
      const copied = spawnSync('cp', ['-a', '--sparse=always', source, target], { encoding: 'utf8' });
      if (copied.status !== 0) throw new Error(`cannot copy ${source}: ${copied.stderr}`);
      copies.set(name, target);
    }
    return (name) => copies.get(name) ?? source;
  }

  private async restart(fixture: Fixture): Promise<void> {
    const { options } = fixture.server;
    // Sometimes the server crashes again during its recovery.
    while (nextBelow(this.random, 5) === 0) await startAndKill(options, nextBelow(this.random, 400));
    fixture.server = await launch(options);
  }

  private checkWorkers(name: string, fixture: Fixture, found: Dump): void {
    let expectedRevision = fixture.revision;
    const problems: string[] = [];
    const seen = new Set<number>();
    for (const worker of fixture.workers) {
      for (const revision of worker.revisions) {
        if (seen.has(revision)) problems.push(`revision ${revision} was used twice`);
        if (revision <= fixture.revision) problems.push(`revision ${revision} was used again after a restart`);
        seen.add(revision);
      }
      expectedRevision += worker.revisions.length;
      const ownState = ownKeys(found.state, worker.prefix);
      const pending = worker.pending;
      const after = pending === undefined ? undefined : applyChanges(worker.state, pending, undefined);
      const hasChanged = pending !== undefined && hasEffect(worker.state, pending);
      // Without an effect both states are equal, so the first match is correct.
      if (after !== undefined && sameState(after, ownState)) expectedRevision += hasChanged ? 1 : 0;
      else if (!sameState(worker.state, ownState)) problems.push(describeLoss(worker, ownState, after));
      worker.state = ownState;
      this.acknowledged += worker.requests;
      worker.requests = 0;
    }
    if (found.revision !== expectedRevision) {
      problems.push(`the store is at revision ${found.revision}; its writes give ${expectedRevision}`);
    }
    const greatest = Math.max(fixture.revision, ...seen);
    if (found.revision < greatest) problems.push(`revision decreased from ${greatest} to ${found.revision}`);
    fixture.revision = found.revision;
    this.report.verdict(`${name}: no write is lost or partly applied`, problems);
  }

  /** Reads acknowledged writes again at their own revisions. */
  private async checkOldReads(name: string, fixture: Fixture, found: Dump, connection: Connection): Promise<void> {
    const compacted = fixture.workers[0]?.acknowledgedCompaction ?? 0;
    const writes = fixture.workers
      .flatMap((worker) => worker.recent)
      .filter((write) => write.revision > compacted + 25);
    const problems: string[] = [];
    for (let count = 0; count < OLD_READS && writes.length > 0; count++) {
      const write = writes[nextBelow(this.random, writes.length)] as Acknowledged;
      const result = await connection.unary('KV.Range', { key: Buffer.from(write.key), revision: write.revision });
      if (!result.ok) {
        // A compaction without a response may have been applied.
        if (result.code !== 'OUT_OF_RANGE') problems.push(`${write.key} at ${write.revision}: ${result.details}`);
        continue;
      }
      const kv = (result.message.kvs as Message[])[0];
      const value = kv === undefined ? undefined : (kv.value as Buffer).toString();
      if (value !== write.value) problems.push(`${write.key} at ${write.revision} is ${value}, not ${write.value}`);
    }
    if (compacted > 1) {
      const result = await connection.unary('KV.Range', { key: Buffer.from('w0/k0'), revision: compacted - 1 });
      if (result.ok)
        problems.push(`revision ${compacted - 1} is readable after compaction at ${compacted} was acknowledged`);
    }
    if (found.revision < compacted) problems.push(`compacted at ${compacted}, above revision ${found.revision}`);
    this.report.verdict(`${name}: old revisions`, problems);
  }

  /** Another server must return the same content from the same files. */
  private async checkCopy(name: string, kind: ServerKind, dataDir: string, expected: Dump): Promise<void> {
    if (this.skippedKinds.has(kind)) return;
    const [clientPort, peerPort] = (await reusablePorts(2)) as [number, number];
    let server: RunningServer;
    try {
      server = await launch({ kind, dataDir, clientPort, peerPort });
    } catch (error) {
      if (DOWNGRADE_REFUSAL.test(errorText(error))) this.skipKind(name, kind);
      else this.report.fail(name, errorText(error));
      return;
    }
    const connection = new Connection(server.endpoint);
    try {
      const found = await dump(connection);
      const problems = compareDumps(expected, found, kind !== 'etcd34' && this.options.serverUnderTest !== 'etcd34');
      if (problems.includes('keys differ')) problems.push(unifiedDiff(expected.keys, found.keys));
      const written = await connection.unary('KV.Put', { key: Buffer.from('after'), value: Buffer.from('opened') });
      if (!written.ok) problems.push(`cannot write to it: ${written.details}`);
      this.report.verdict(name, problems);
    } finally {
      connection.close();
      await server.kill();
    }
  }

  /** An older etcd does not open a data directory with a higher cluster version. */
  private skipKind(name: string, kind: ServerKind): void {
    this.skippedKinds.add(kind);
    this.report.skip(
      name,
      `${kind} does not open directories of a higher cluster version; not tried again in this run`,
    );
  }
}

function ownKeys(state: State, prefix: string): State {
  return new Map([...state].filter(([key]) => key.startsWith(prefix)));
}

function describeLoss(worker: Worker, found: State, after: State | undefined): string {
  const before = unifiedDiff(formatState(worker.state), formatState(found));
  const lines = [
    `keys ${worker.prefix} match neither the state before the pending request nor the state after it`,
    'difference from the state before:',
    before,
  ];
  if (after !== undefined)
    lines.push('difference from the state after:', unifiedDiff(formatState(after), formatState(found)));
  return lines.join('\n');
}

export async function runKillSuite(options: Options, report: Report): Promise<void> {
  await new KillSuite(options, report).run();
}
