import { waitUntil } from '@quorate/harness';
import { MEBIBYTE } from '../maintenance/memory.ts';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { errorText } from '../support/text.ts';
import { type DataSize, GuardedMember } from './guarded-member.ts';
import { MemoryCap, mebibytes } from './memory-cap.ts';
import { anonymousBytes } from './memory-sampler.ts';
import type { Measurement } from './ordinary-client.ts';
import { type Case, planPasses, randomFor } from './plan.ts';
import { Sender } from './sender.ts';
import { StallProbe } from './stall-probe.ts';

export const WAIT_MS_MAX = 500;
const METRICS_BYTES_MAX = MEBIBYTE;
const METRICS_TIMEOUT_MS = 10_000;
/** After the load, the memory must fall below this share of the cap. */
const RETURNED_SHARE = 0.6;

interface Form {
  readonly size: DataSize;
  /** The sender closes its connections this long after it has written the first request. */
  readonly caseMs: number;
  readonly returnMs: number;
}

const LONG: Form = { size: { largeValues: 380, smallValues: 100_000, leases: 2000 }, caseMs: 2000, returnMs: 60_000 };
const QUICK: Form = { size: { largeValues: 60, smallValues: 10_000, leases: 200 }, caseMs: 250, returnMs: 30_000 };

type Row = Readonly<Record<'cases' | 'failures' | 'waitMs' | 'peakBytes', number>>;

/** Yields the cases of a run. With `--minutes`, further rounds follow, each with the next seed. */
function* casesOf({ seed, filter, quick, minutes }: Options, report: Report, quickEndMs: number): Generator<Case> {
  const endMs = minutes > 0 ? performance.now() + minutes * 60_000 : quick ? quickEndMs : Number.POSITIVE_INFINITY;
  for (let round = 0; round === 0 || minutes > 0; round++) {
    const passes = planPasses(seed + round, filter);
    const cases = (quick && filter === '' ? passes.slice(0, 1) : passes).flat();
    for (const [index, next] of cases.entries()) {
      if (performance.now() > endMs) {
        if (round + index === 0) throw new Error('the time ended before the first case');
        report.note(`guards: the time ended after ${index} of the ${cases.length} cases of seed ${seed + round}`);
        return;
      }
      yield next;
    }
  }
}

function waitsIn({ putMs, getMs }: Measurement, waitMsMax: number): string[] {
  const long = Object.entries({ put: putMs, get: getMs }).filter(([, waitMs]) => waitMs > waitMsMax);
  return long.map(([call, waitMs]) => `a ${call} of the ordinary client waited for ${Math.round(waitMs)} ms`);
}

/** Sends expensive requests to one member, and checks the member after each kind of request. */
class ExpensiveRequests {
  private readonly member: GuardedMember;
  private readonly cap: MemoryCap;
  private readonly options: Options;
  private readonly report: Report;
  private readonly form: Form;
  private readonly stalls = new StallProbe();
  private readonly rows = new Map<string, Row>();

  constructor(member: GuardedMember, cap: MemoryCap, options: Options, report: Report) {
    this.member = member;
    this.cap = cap;
    this.options = options;
    this.report = report;
    this.form = options.quick ? QUICK : LONG;
  }

  async run(cases: Iterable<Case>): Promise<void> {
    const { member, options, report } = this;
    report.note(`guards: the member holds ${mebibytes(anonymousBytes(member.server.child.pid))} before the load`);
    try {
      for (const next of cases) await this.runCase(next);
      await report.check(`guards, seed ${options.seed}: the memory returns`, () => this.waitForMemory());
    } finally {
      this.printTable();
      await this.stalls.stop();
    }
  }

  private async runCase(next: Case): Promise<void> {
    const { member, options } = this;
    const beforeBytes = anonymousBytes(member.server.child.pid);
    this.stalls.takeLongestMs();
    const errors: string[] = [];
    const attempt = (what: string, work: Promise<void>) =>
      Promise.race([work, member.server.child.exited]).catch((error: unknown) => {
        errors.push(`${what}: ${errorText(error)}`);
      });
    let outcomes = 'no responses';
    await attempt(
      'the preparation failed',
      this.send(next).then((text) => {
        outcomes = text;
      }),
    );
    const isAlive = () => member.server.child.exit === undefined;
    if (isAlive()) await attempt('/metrics failed', this.checkMetrics());
    if (isAlive() && errors.length === 0)
      await attempt('the removal of the written keys failed', member.removeTenantData());
    const measurement = await member.ordinary.take();
    // The connections of a member close before its exit is reported.
    if (anonymousBytes(member.server.child.pid) === 0) await member.server.child.exited;
    const waits = waitsIn(measurement, (next.kind.waitMsMax ?? WAIT_MS_MAX) + this.stalls.takeLongestMs());
    const problems = isAlive()
      ? [...errors, ...waits, ...this.problemsOf(measurement)]
      : [`the member ended (${member.server.child.exit})`, member.server.logTail(3).slice(-600)];
    const { putMs, getMs, peakBytes } = measurement;
    const waitMs = Math.max(putMs, getMs);
    const figures = `${Math.round(waitMs)} ms, from ${mebibytes(beforeBytes)} to ${mebibytes(peakBytes)}, ${outcomes}`;
    const replay = `--suite guards --seed ${next.seed} --filter '${next.name}'${options.quick ? ' --quick' : ''}`;
    if (problems.length === 0) this.report.pass(`guards: ${next.name} (${figures})`);
    else
      this.report.fail(
        `guards, seed ${next.seed}: ${next.name}`,
        [...problems, figures, `replay: ${replay}`].join('\n'),
      );
    this.count(next.kind.family, { cases: 1, failures: Math.min(problems.length, 1), waitMs, peakBytes });
    // A member that is still busy or too large would let the next cases fail too.
    if (problems.length > 0) await member.restart();
  }

  /** Returns a description of the responses. */
  private async send({ name, kind, hasCredentials, seed }: Case): Promise<string> {
    const { member } = this;
    const request = await kind.build(randomFor(seed, name), member);
    const token = hasCredentials ? await member.tenantToken() : undefined;
    const sender = new Sender({ plain: member.server.clientPort, tls: member.tlsPort }, token, this.form.caseMs);
    await sender.send(request);
    return `sent by ${request.protocol}: ${[...sender.outcomes].map(([outcome, count]) => `${count} x ${outcome}`).join(', ')}`;
  }

  private problemsOf({ peakBytes, error }: Measurement): string[] {
    const problems = error === undefined ? [] : [`the ordinary client got an error: ${error}`];
    if (peakBytes > this.cap.bytes) problems.push(`the member held ${mebibytes(peakBytes)}`);
    return problems;
  }

  private async checkMetrics(): Promise<void> {
    const signal = AbortSignal.timeout(METRICS_TIMEOUT_MS);
    const response = await fetch(`${this.member.server.clientUrl}/metrics`, { signal });
    const { byteLength } = await response.arrayBuffer();
    if (response.status !== 200 || byteLength > METRICS_BYTES_MAX) {
      throw new Error(`status ${response.status} with ${byteLength} bytes`);
    }
  }

  private async waitForMemory(): Promise<void> {
    const { child } = this.member.server;
    const bytesMax = RETURNED_SHARE * this.cap.bytes;
    try {
      await waitUntil(
        `less than ${mebibytes(bytesMax)}`,
        this.form.returnMs,
        () => anonymousBytes(child.pid) < bytesMax,
      );
    } finally {
      this.report.note(`guards: the member holds ${mebibytes(anonymousBytes(child.pid))} after the load`);
    }
    if (!(await this.member.server.isHealthy())) throw new Error('the member is not healthy');
  }

  private count(family: string, next: Row): void {
    const row = this.rows.get(family) ?? { cases: 0, failures: 0, waitMs: 0, peakBytes: 0 };
    this.rows.set(family, {
      cases: row.cases + next.cases,
      failures: row.failures + next.failures,
      waitMs: Math.max(row.waitMs, next.waitMs),
      peakBytes: Math.max(row.peakBytes, next.peakBytes),
    });
  }

  private printTable(): void {
    const print = (name: string, ...cells: readonly (string | number)[]) =>
      this.report.note(name.padEnd(32) + cells.map((cell) => String(cell).padStart(14)).join(''));
    print('kind of request', 'cases', 'failed', 'longest wait', 'peak memory');
    for (const [family, row] of [...this.rows].sort(([, a], [, b]) => b.waitMs - a.waitMs)) {
      print(family, row.cases, row.failures, `${Math.round(row.waitMs)} ms`, mebibytes(row.peakBytes));
    }
  }
}

export async function runExpensiveRequests(options: Options, report: Report, quickEndMs: number): Promise<void> {
  const cap = new MemoryCap('member', options.memoryBytes, options.mayUseCgroup);
  report.note(`guards: seed ${options.seed}, memory cap ${cap}`);
  try {
    const member = await GuardedMember.start(options.serverUnderTest, cap, (options.quick ? QUICK : LONG).size);
    await new ExpensiveRequests(member, cap, options, report)
      .run(casesOf(options, report, quickEndMs))
      .finally(() => member.close());
  } finally {
    cap.remove();
  }
}
