import { nextBelow, SeededRandom } from '@quorate/base';
import { removeScratchDir, scratchDir, waitUntil } from '@quorate/harness';
import type { Options } from '../options.ts';
import { Cluster, snapshotArgs } from '../support/cluster.ts';
import type { Report } from '../support/report.ts';
import { errorText } from '../support/text.ts';
import { checkData, checkMembers } from './checks.ts';
import { Faults } from './faults.ts';
import { WriteRecorder } from './write-recorder.ts';
import { Writer } from './writer.ts';

const SIZES = [3, 5];
const WRITERS = 10;
const ROUND_MS = 60_000;
const QUICK_ROUND_MS = 12_000;
const ACKNOWLEDGED_MIN = 5000;
const QUICK_ACKNOWLEDGED_MIN = 1000;
/** The extra time for a slow machine to reach the number of acknowledged writes after all members are back. */
const CATCH_UP_MS = 60_000;
/** The maximum number of writes in a round, because every member must return its whole history. */
const ACKNOWLEDGED_MAX = 60_000;

interface Length {
  readonly roundMs: number;
  readonly acknowledgedMin: number;
}

class ChaosRound {
  private readonly name: string;
  private readonly cluster: Cluster;
  private readonly report: Report;
  private readonly random: SeededRandom;
  private readonly recorder = new WriteRecorder();
  private readonly faults: Faults;

  constructor(name: string, cluster: Cluster, report: Report, random: SeededRandom) {
    this.name = name;
    this.cluster = cluster;
    this.report = report;
    this.random = random;
    this.faults = new Faults(cluster, new SeededRandom(random.nextUint32()));
  }

  async run(length: Length): Promise<void> {
    let stopping = false;
    const stop = (): boolean => stopping || this.recorder.acknowledged >= ACKNOWLEDGED_MAX;
    const connections = () => this.cluster.running.map(({ connection }) => connection);
    const writing = Array.from({ length: WRITERS }, (_, index) =>
      new Writer(`w${index}`, new SeededRandom(this.random.nextUint32()), this.recorder).run(connections, stop),
    );
    try {
      await this.faults.run(Date.now() + length.roundMs);
      await this.cluster.waitHealthy();
      const hasEnoughWrites = (): boolean => this.recorder.acknowledged >= length.acknowledgedMin;
      await waitUntil(`${length.acknowledgedMin} acknowledged writes`, CATCH_UP_MS, hasEnoughWrites);
    } catch (error) {
      const events = this.faults.events.join('\n');
      this.report.fail(
        `${this.name}: all members come back`,
        `${errorText(error)}\n${events}\n${this.cluster.logTails()}`,
      );
      return;
    } finally {
      stopping = true;
      await Promise.all(writing);
    }
    await this.check();
  }

  private async check(): Promise<void> {
    const { recorder, faults, report, name, cluster } = this;
    const unknown = recorder.writes.length - recorder.acknowledged;
    report.note(
      `${name}: ${faults.kills} kills, ${faults.replacements} members replaced, ${recorder.acknowledged} writes acknowledged, ` +
        `${unknown} unknown; longest pause of a writer ${recorder.longestGapMs} ms\n  ${recorder.describeFailures()}`,
    );
    report.verdict(`${name}: failures are explained by the faults`, recorder.unexplained.slice(0, 10));
    const before = report.failureCount;
    report.verdict(`${name}: all members come back`, await checkMembers(cluster));
    await checkData(report, name, cluster, recorder);
    const compacted = await this.compact();
    report.verdict(`${name}: hashes of all members after a compaction`, compacted);
    if (report.failureCount > before) report.note(faults.events.join('\n'));
  }

  private async compact(): Promise<string[]> {
    const revision = this.recorder.latestRevision - nextBelow(this.random, 100);
    const result = await this.cluster.members[0]?.call('KV.Compact', { revision, physical: true }, 10_000);
    if (result?.ok !== true) return [`compaction at ${revision}: ${result?.details}`];
    return this.cluster.compareHashes();
  }
}

/** Runs clusters under load whose members are killed, restarted and replaced by new members without data. */
export async function runChaosSuite(options: Options, report: Report): Promise<void> {
  const isQuick = options.minutes === 0;
  const length: Length = isQuick
    ? { roundMs: QUICK_ROUND_MS, acknowledgedMin: QUICK_ACKNOWLEDGED_MIN }
    : { roundMs: ROUND_MS, acknowledgedMin: ACKNOWLEDGED_MIN };
  const rounds = isQuick ? SIZES.length : Math.max(SIZES.length, options.minutes);
  const random = new SeededRandom(options.seed);
  for (let round = 1; round <= rounds; round++) {
    const size = SIZES[(round - 1) % SIZES.length] ?? 3;
    const name = `chaos seed ${options.seed} round ${round} of ${size} members`;
    // Skipped rounds also draw a number, so that a round runs the same alone and among others.
    const roundRandom = new SeededRandom(random.nextUint32());
    if (!name.includes(options.filter)) continue;
    const directory = scratchDir('chaos');
    let cluster: Cluster | undefined;
    try {
      const kinds = Array.from({ length: size }, () => options.serverUnderTest);
      // Members take snapshots often, so that restarted members catch up from snapshots as often as from the log.
      cluster = await Cluster.start({ kinds, directory, extraArgs: (kind) => snapshotArgs(kind, 500, 100) });
      await new ChaosRound(name, cluster, report, roundRandom).run(length);
    } catch (error) {
      report.fail(name, `${errorText(error)}\n${cluster?.logTails() ?? ''}`);
    } finally {
      await cluster?.close();
      if (!options.keep) removeScratchDir(directory);
    }
  }
}
