import { randomBytes } from 'node:crypto';
import { etcdserverpb, prefixRangeEnd, services } from '@quorate/api';
import { sleep } from '@quorate/base/node';
import type { Client } from '@quorate/client';
import { badFeature, ExitError, exitCodes, type Invocation, SilentExit } from '../../command-line/command.ts';
import { Progress } from '../../command-line/progress.ts';
import { describeFailure } from '../call-failure.ts';
import { noTimeoutMs } from '../connection-settings.ts';
import { type Session, withSession } from '../session.ts';

const { Compact, DeleteRange, Put, Range } = services.KV.methods;
const { Defragment } = services.Maintenance.methods;

/** `check perf` makes `writesPerSecond` writes, and `check datascale` writes `keys` keys. */
const loads = [
  { names: ['s', 'small'], clients: 50, writesPerSecond: 150, keys: 10_000 },
  { names: ['m', 'medium'], clients: 200, writesPerSecond: 1_000, keys: 100_000 },
  { names: ['l', 'large'], clients: 500, writesPerSecond: 8_000, keys: 1_000_000 },
  { names: ['xl', 'xLarge'], clients: 1_000, writesPerSecond: 15_000, keys: 3_000_000 },
];

const perfSeconds = 60;
const cleanupMs = 30_000;

function chosenLoad({ flags }: Invocation) {
  const load = loads.find(({ names }) => names.includes(flags.text('load')));
  if (load === undefined) throw badFeature(`unknown load option ${flags.text('load')}`, 'ctl/load');
  return load;
}

/** Writes random keys, and measures the time of each write. */
class Writer {
  readonly latenciesMs: number[] = [];
  readonly errors = new Map<string, number>();
  private readonly session: Session;
  private readonly clients: readonly Client[];
  private readonly prefix: Buffer;
  private readonly keyBytes: number;
  private readonly value: Buffer;

  constructor(session: Session, clients: number, keyBytes: number, valueBytes: number) {
    this.session = session;
    this.clients = Array.from({ length: clients }, () => session.connect(session.endpoints));
    this.prefix = Buffer.from(session.flags.text('prefix'));
    this.keyBytes = keyBytes;
    this.value = Buffer.alloc(valueBytes);
  }

  /**
   * Fails if there are keys already, because they will be deleted.
   * @param quote differs between the checks of etcdctl
   */
  async checkPrefix(quote: string): Promise<void> {
    const request = Range.request.create({ key: this.prefix, rangeEnd: prefixRangeEnd(this.prefix), limit: 1 });
    if ((await this.session.call(Range, request)).kvs.length === 0) return;
    const text = this.prefix.toString();
    throw new ExitError(
      exitCodes.invalidInput,
      `prefix ${JSON.stringify(text)} has keys. Delete with ${quote}etcdctl del --prefix ${text}${quote} first`,
    );
  }

  /**
   * Lets each client write one key after the other while there is work.
   * @param next waits until the next write is due
   */
  async run(next: () => Promise<boolean>): Promise<void> {
    const work = async (client: Client): Promise<void> => {
      while (await next()) await this.write(client);
    };
    await Promise.all(this.clients.map(work));
  }

  private async write(client: Client): Promise<void> {
    const key = Buffer.alloc(this.prefix.length + this.keyBytes);
    this.prefix.copy(key);
    randomBytes(8).copy(key, this.prefix.length);
    const startMs = performance.now();
    try {
      await client.call(Put, etcdserverpb.PutRequest.create({ key, value: this.value }));
    } catch (error) {
      const { text } = describeFailure(error);
      this.errors.set(text, (this.errors.get(text) ?? 0) + 1);
    }
    this.latenciesMs.push(performance.now() - startMs);
  }

  /** Deletes the keys, and compacts and defragments if the flags say so. */
  async cleanUp(): Promise<void> {
    const { session, prefix } = this;
    const { flags, program } = session;
    const request = DeleteRange.request.create({ key: prefix, rangeEnd: prefixRangeEnd(prefix) });
    const options = { timeoutMs: cleanupMs };
    const revision = (await session.call(DeleteRange, request, options)).header?.revision ?? 0;
    if (flags.isOn('auto-compact')) {
      program.stdout.write(`Compacting with revision ${revision}\n`);
      await session.call(Compact, Compact.request.create({ revision, physical: true }), options);
      program.stdout.write(`Compacted with revision ${revision}\n`);
    }
    if (!flags.isOn('auto-defrag')) return;
    for (const endpoint of session.endpoints) {
      program.stdout.write(`Defragmenting ${JSON.stringify(endpoint)}\n`);
      await session.tryCall(session.connect([endpoint]), Defragment, {}, { timeoutMs: cleanupMs });
      program.stdout.write(`Defragmented ${JSON.stringify(endpoint)}\n`);
    }
  }

  /** Reports the errors. @returns whether there are none */
  reportErrors(): boolean {
    const { stdout } = this.session.program;
    if (this.errors.size === 0) return true;
    stdout.write('FAIL: too many errors\n');
    for (const [text, count] of this.errors) stdout.write(`FAIL: ERROR(${text}) -> ${count}\n`);
    return false;
  }
}

/** Writes at a fixed rate for a minute, and tells whether the cluster keeps up. */
export async function perf(invocation: Invocation): Promise<void> {
  const load = chosenLoad(invocation);
  await withSession(invocation, async (session) => {
    const { stdout, stderr } = session.program;
    const writer = new Writer(session, load.clients, 256, 1024);
    await writer.checkPrefix("'");
    const progress = new Progress(stderr, 'check perf', String);
    const startMs = performance.now();
    const endMs = startMs + perfSeconds * 1000;
    let count = 0;
    await writer.run(async () => {
      const dueMs = startMs + (count++ * 1000) / load.writesPerSecond;
      if (dueMs >= endMs) return false;
      progress.report(count, perfSeconds * load.writesPerSecond);
      const pauseMs = dueMs - performance.now();
      if (pauseMs > 0) await sleep(pauseMs);
      return performance.now() < endMs;
    });
    const seconds = (performance.now() - startMs) / 1000;
    progress.end();
    await writer.cleanUp();
    const hasNoErrors = writer.reportErrors();
    const isFast = reportSpeed(stdout, writer.latenciesMs, { seconds, rate: load.writesPerSecond });
    stdout.write(hasNoErrors && isFast ? 'PASS\n' : 'FAIL\n');
    if (!hasNoErrors || !isFast) throw new SilentExit(exitCodes.failure);
  });
}

const slowestSecondsMax = 0.5;
const deviationSecondsMax = 0.1;
const rateShareMin = 0.9;

function reportSpeed(
  stdout: Invocation['program']['stdout'],
  latenciesMs: readonly number[],
  { seconds, rate }: { readonly seconds: number; readonly rate: number },
): boolean {
  const count = latenciesMs.length;
  const perSecond = count / seconds;
  const times = latenciesMs.map((ms) => ms / 1000);
  const slowest = times.reduce((max, time) => Math.max(max, time), 0);
  const mean = times.reduce((sum, time) => sum + time, 0) / Math.max(1, count);
  const deviation = Math.sqrt(times.reduce((sum, time) => sum + (time - mean) ** 2, 0) / Math.max(1, count));
  const isEnough = perSecond / rate > rateShareMin;
  const shownRate = `${Math.floor(perSecond) + 1} writes/s`;
  stdout.write(isEnough ? `PASS: Throughput is ${shownRate}\n` : `FAIL: Throughput too low: ${shownRate}\n`);
  const isQuick = slowest <= slowestSecondsMax;
  stdout.write(`${isQuick ? 'PASS: Slowest request took' : 'Slowest request took too long:'} ${slowest.toFixed(6)}s\n`);
  const isSteady = deviation <= deviationSecondsMax;
  stdout.write(`${isSteady ? 'PASS: Stddev is' : 'Stddev too high:'} ${deviation.toFixed(6)}s\n`);
  return isEnough && isQuick && isSteady;
}

const megabyte = 1024 * 1024;

/** Writes many keys, and tells how much memory the server needs for them. */
export async function datascale(invocation: Invocation): Promise<void> {
  const load = chosenLoad(invocation);
  await withSession(invocation, async (session) => {
    const { stdout, stderr } = session.program;
    const writer = new Writer(session, load.clients, 512, 512);
    await writer.checkPrefix('');
    const before = await residentBytes(session, 'before');
    stdout.write(
      `Start data scale check for work load [${load.keys} key-value pairs, 1024 bytes per key-value, ${load.clients} concurrent clients].\n`,
    );
    const progress = new Progress(stderr, 'check datascale', String);
    let count = 0;
    await writer.run(async () => {
      progress.report(count, load.keys);
      return count++ < load.keys;
    });
    progress.end();
    const after = await residentBytes(session, 'after');
    await writer.cleanUp();
    if (!writer.reportErrors()) throw new SilentExit(exitCodes.failure);
    stdout.write(`PASS: Approximate system memory used : ${((after - before) / megabyte).toFixed(2)} MB.\n`);
  });
}

/** Reads the memory of the first member from its metrics. */
async function residentBytes(session: Session, moment: 'before' | 'after'): Promise<number> {
  const { readMetrics } = await import('../metrics.ts');
  const text = await readMetrics(session.endpoints[0] ?? '', session.settings.options.tls, noTimeoutMs).catch(
    (error: Error) => {
      session.program.stdout.write(`fetch error: ${error.message}\n`);
      return '';
    },
  );
  const value = Number(/^process_resident_memory_bytes (\S+)$/m.exec(text)?.[1] ?? 0);
  if (value > 0) return value;
  session.program.stdout.write(`FAIL: Could not read process_resident_memory_bytes ${moment} the put operations.\n`);
  throw new SilentExit(exitCodes.failure);
}
