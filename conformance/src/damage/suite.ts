import { SeededRandom } from '@quorate/base';
import { bboltProgram, type ServerKind, serverProgram, toolProgram } from '@quorate/harness';
import type { Options } from '../options.ts';
import { RandomChoices } from '../support/random-choices.ts';
import type { Report } from '../support/report.ts';
import { indent } from '../support/text.ts';
import { type Fixture, makeFixture, type Shape } from './fixtures.ts';
import {
  checkWithEtcd,
  chooseRound,
  countEtcdOnly,
  type Outcome,
  outcomes,
  type Round,
  runEtcdTrial,
  runTrial,
  type Trial,
} from './trials.ts';

const young = { isMature: false, hasWalDir: false };
const youngShapes: readonly Shape[] = [
  { ...young, isRestored: true, hasAuth: true },
  { ...young, isRestored: false, hasAuth: false },
  { ...young, isRestored: true, hasAuth: false },
  { ...young, isRestored: false, hasAuth: true },
];
const matureShapes: readonly Shape[] = [
  { isMature: true, isRestored: false, hasAuth: true, hasWalDir: true },
  { isMature: true, isRestored: false, hasAuth: false, hasWalDir: false },
];

interface Group {
  readonly name: string;
  readonly kind: ServerKind;
  readonly shapes: readonly Shape[];
  readonly quickRounds: number;
}

const groups: readonly Group[] = [
  { name: 'young quorate', kind: 'quorate', shapes: youngShapes, quickRounds: 12 },
  { name: 'young etcd35', kind: 'etcd35', shapes: youngShapes, quickRounds: 12 },
  { name: 'young etcd37', kind: 'etcd37', shapes: youngShapes, quickRounds: 12 },
  { name: 'mature quorate', kind: 'quorate', shapes: matureShapes, quickRounds: 12 },
  { name: 'mature etcd37', kind: 'etcd37', shapes: matureShapes, quickRounds: 0 },
];

/** Damages real data directories at random, and counts what a start and `quorate recover` make of them. */
export async function runDamageSuite(options: Options, report: Report): Promise<void> {
  const { quick, seed } = options;
  const [filter = '', onlyRound] = options.filter.split(/ *#/);
  const [sampleEvery, writes] = quick ? [12, 25] : [options.etcdEvery, 100];
  const tables = new Tables();
  for (const { name: group, kind, shapes, quickRounds } of groups) {
    const rounds = onlyRound === undefined ? (quick ? quickRounds : options.rounds) : Number(onlyRound) + 1;
    const needs = [serverProgram(kind), serverProgram('etcd37'), toolProgram('etcdutl', '3.7'), bboltProgram()];
    if (!group.includes(filter) || rounds === 0 || report.lacks(`damage ${group}`, ...needs)) continue;
    const fixtures: Fixture[] = [];
    for (const [i, shape] of shapes.slice(0, quick ? 1 : undefined).entries())
      fixtures.push(await makeFixture(kind, shape, new RandomChoices(new SeededRandom(4 * seed + i)), writes));
    for (let number = Number(onlyRound ?? 0); number < rounds; number++) {
      const random = new RandomChoices(new SeededRandom(seed * 2 ** 32 + number));
      const round = chooseRound(random, random.pick(fixtures));
      const name = `damage '${group} #${number}' of seed ${seed} (${round.fixture.name}; ${round.text})`;
      const isSampled = sampleEvery > 0 && number % sampleEvery === 0;
      await report.guard(name, async () => {
        const [ours, theirs] = await runRound(round, number, isSampled);
        const { outcome, detail = '', isFault } = ours;
        tables.count(`${group}: Quorate`, outcome);
        // Nothing can show a changed byte in a database of etcd.
        if (isFault || (kind === 'quorate' && outcome === 'unreported loss or wrong value')) report.fail(name, detail);
        else report.pass(`${name}: ${outcome}${detail && `\n${indent(detail)}`}`);
        if (theirs === undefined) return;
        tables.compare(group, number, round, ours, theirs);
        if (options.verbose) report.note(indent(`etcd: ${theirs.outcome} ${theirs.detail ?? ''}`));
      });
    }
  }
  tables.print(report);
}

async function runRound(round: Round, number: number, isSampled: boolean): Promise<[Trial, Trial | undefined]> {
  // Both trials end before the next round uses the directory and the ports of etcd.
  const both = [runTrial(round), isSampled ? runEtcdTrial(round) : undefined] as const;
  await Promise.allSettled(both);
  const [[ours, repaired], theirs] = await Promise.all(both);
  // A start of etcd is most of the time of a round, and most starts of Quorate change little.
  const checksResult = isSampled && (ours.outcome !== 'right by itself' || number % 10 === 0);
  return [checksResult ? await checkWithEtcd(round.fixture, ours, repaired) : ours, theirs];
}

class Tables {
  private readonly rows = new Map<string, Outcome[]>();
  /** The rounds in which etcd has served more right values, by their kinds. */
  private readonly etcdOnly = new Map<string, { readonly number: number; readonly keys: number }[]>();

  count(row: string, outcome: Outcome): void {
    this.rows.set(row, [...(this.rows.get(row) ?? []), outcome]);
  }

  compare(group: string, number: number, round: Round, ours: Trial, theirs: Trial): void {
    this.count(`${group}, sample: Quorate`, ours.outcome);
    this.count(`${group}, sample: etcd${round.fixture.isMature ? '' : ' and bbolt surgery'}`, theirs.outcome);
    const { running, atEnd } = countEtcdOnly(round, ours, theirs);
    if (running + atEnd === 0) return;
    const state =
      round.script === undefined ? 'stopped' : `running, ${theirs.served ? 'restarts' : 'fails at its restart'}`;
    const result = atEnd > 0 ? ours.outcome : 'has them again after a restart';
    const kind = [group, round.kind, state, result].join(' | ');
    this.etcdOnly.set(kind, [...(this.etcdOnly.get(kind) ?? []), { number, keys: atEnd || running }]);
  }

  print(report: Report): void {
    const head = (...names: string[]) => report.note(`\n| ${names.join(' | ')} |\n|${' --- |'.repeat(names.length)}`);
    head('files', 'damages', ...outcomes);
    for (const [row, all] of this.rows) {
      const counts = outcomes.map((outcome) => all.filter((one) => one === outcome).length);
      report.note(`| ${row} | ${all.length} | ${counts.join(' | ')} |`);
    }
    report.note(`\nKinds of rounds in which etcd serves a right value that Quorate does not: ${this.etcdOnly.size}`);
    if (this.etcdOnly.size > 0) head('files', 'damage', 'etcd', 'Quorate', 'rounds', 'keys', 'first rounds');
    for (const [kind, all] of [...this.etcdOnly].sort()) {
      const first = all.slice(0, 5).map(({ number }) => `#${number}`);
      report.note(`| ${kind} | ${all.length} | ${all.reduce((sum, { keys }) => sum + keys, 0)} | ${first.join(' ')} |`);
    }
  }
}
