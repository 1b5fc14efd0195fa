import { isDeepStrictEqual } from 'node:util';
import type { RandomChoices } from '../support/random-choices.ts';
import { type Damaged, damage, damageInPlace } from './damages.ts';
import type { Files, Fixture } from './fixtures.ts';
import { isEarlierState, isRight, unreportedDifferences } from './judge.ts';
import { Machine, type Served } from './machine.ts';
import { etcdFor, serveAfterSurgery, serveWithEtcd } from './real-etcd.ts';
import { actions, type Exercised, exerciseEtcd, exerciseQuorate, type Script } from './running.ts';
import type { Keys } from './workload.ts';

export const outcomes = [
  'right by itself',
  'right after a repair',
  'reported loss',
  'reported end of the log',
  'unreported loss or wrong value',
  'refused',
] as const;
export type Outcome = (typeof outcomes)[number];

export interface Round extends Damaged {
  readonly fixture: Fixture;
  /** The damage happens while the server runs. */
  readonly script?: Script;
  /** Quorate's disk has only so much free space, until a step has failed for that reason. */
  readonly freeBytes?: number;
}

export interface Trial {
  readonly outcome: Outcome;
  readonly detail?: string;
  /** The product has a fault, whatever the files are. */
  readonly isFault?: boolean;
  readonly served?: Served;
  readonly running?: Exercised;
}

/** A young member is always stopped. Of the rounds with a mature one, 35% damage a running member. */
export function chooseRound(random: RandomChoices, fixture: Fixture): Round {
  const share = fixture.isMature ? random.below(100) : 0;
  if (share < 45) return { fixture, ...damage(random, fixture) };
  if (share < 65) {
    const damaged = damage(random, fixture);
    const freeBytes = random.below(3 * (fixture.files.get('member/snap/db')?.length ?? 1));
    return { fixture, ...damaged, freeBytes, text: `${damaged.text}; ${freeBytes} bytes free` };
  }
  const { patches, ...damaged } = damageInPlace(random, fixture);
  const script = { patches, action: random.pick(actions), seed: random.below(2 ** 30) };
  return { fixture, ...damaged, script, text: `while running: ${damaged.text}; then ${script.action}` };
}

/** A write that has failed may have been applied or not. */
const truthOf = (fixture: Fixture, running: Exercised | undefined, { keys }: { readonly keys: Keys }): Fixture =>
  running === undefined ? fixture : { ...fixture, workload: running.workload.closestTo(keys) };

function judgeStart(fixture: Fixture, served: Served, hasReportedLogEnd = false): Outcome {
  if (isRight(fixture, served)) return 'right by itself';
  return hasReportedLogEnd && isEarlierState(fixture, served)
    ? 'reported end of the log'
    : 'unreported loss or wrong value';
}

function hasServedWrongKeys(fixture: Fixture, running: Exercised | undefined): boolean {
  if (running === undefined) return false;
  const truth = truthOf(fixture, running, running).workload.keysAt(Infinity);
  return (
    (running.isComplete && truth.size !== running.keys.size) ||
    [...running.keys].some(([key, value]) => truth.get(key) !== value)
  );
}

/** @returns the trial, and the files after its last repair */
export async function runTrial({ fixture, files, script, freeBytes }: Round): Promise<[Trial, Files | undefined]> {
  const machine = new Machine(fixture);
  await machine.load(script === undefined ? files : fixture.files);
  const running = script && (await exerciseQuorate(machine, fixture, script));
  machine.disk.leaveFree(freeBytes ?? Infinity);
  const attempt = () => startOrRecover(machine, fixture, running);
  let trial = await attempt();
  if (trial.served === undefined && freeBytes !== undefined) {
    machine.disk.leaveFree(Infinity);
    const { detail } = trial;
    trial = await attempt();
    trial = { ...trial, detail: `with little space: ${detail}\nwith more space: ${trial.detail}` };
  }
  const notes = [running?.failure && `the running member fails: ${running.failure}`, trial.detail];
  const detail = notes.filter((note) => note).join('\n');
  if (!hasServedWrongKeys(fixture, running))
    return [{ ...trial, ...(running && { running }), detail }, machine.repaired];
  return [
    { outcome: 'unreported loss or wrong value', detail: `the running member serves wrong keys\n${detail}` },
    undefined,
  ];
}

/** Returns the trial as a fault unless etcd serves the same keys from its result. */
export async function checkWithEtcd(fixture: Fixture, trial: Trial, repaired: Files | undefined): Promise<Trial> {
  if (repaired === undefined || trial.served === undefined || trial.outcome === 'unreported loss or wrong value')
    return trial;
  // The machine does not hash the password of a new user root.
  if (trial.detail?.includes('new password')) return trial;
  const served = await serveWithEtcd(fixture, repaired);
  if (isDeepStrictEqual(served, trial.served)) return trial;
  const problem = served instanceof Error ? served.message.slice(-600) : 'it has other keys';
  return { ...trial, isFault: true, detail: `${etcdFor(fixture)} fails on the result: ${problem}` };
}

async function startOrRecover(machine: Machine, given: Fixture, running: Exercised | undefined): Promise<Trial> {
  let served = await machine.serve();
  let detail = '';
  if (served instanceof Error) {
    const recovered = await machine.recover();
    detail = `the start fails: ${served.message}\n${recovered.kind}: ${recovered.text}`;
    if (recovered.kind !== 'done') return { outcome: 'refused', detail, isFault: recovered.kind !== 'refused' };
    served = await machine.serve();
  }
  if (served instanceof Error)
    return { outcome: 'refused', detail: `${detail}\nthe next start fails: ${served.stack}`, isFault: true };
  const [fixture, { report }] = [truthOf(given, running, served), machine];
  if (isRight(fixture, served))
    return { outcome: report === undefined ? 'right by itself' : 'right after a repair', served, detail };
  const differences = unreportedDifferences(fixture, served, report ?? []);
  if (report !== undefined && differences.length === 0) return { outcome: 'reported loss', served, detail };
  const outcome = judgeStart(fixture, served, machine.hasReportedLogEnd);
  return { outcome, served, detail: [detail, ...differences.slice(0, 5)].join('\n').trim() };
}

/** Returns the first line of an error, and the line of etcd's log that says why it has ended. */
const reasonOf = ({ message }: Error): string =>
  [message.split('\n')[0], /^(panic|fatal).*|"(fatal|panic)".*?(?=,"stacktrace)/m.exec(message)?.[0]].join(' ');

/** The tools of bbolt name no lost key, so each loss counts as unreported. They run only on a young member. */
export async function runEtcdTrial({ fixture, files, script }: Round): Promise<Trial> {
  const running = script && (await exerciseEtcd(fixture, fixture.files, script));
  const first = await serveWithEtcd(fixture, running === undefined ? files : undefined);
  const served = first instanceof Error && !fixture.isMature ? await serveAfterSurgery(fixture, files) : first;
  const found = { ...(running && { running }), ...(!(served instanceof Error) && { served }) };
  if (hasServedWrongKeys(fixture, running)) return { ...found, outcome: 'unreported loss or wrong value' };
  if (served instanceof Error) return { ...found, outcome: 'refused', detail: reasonOf(first as Error) };
  const outcome = judgeStart(truthOf(fixture, running, served), served);
  return {
    ...found,
    outcome: first instanceof Error && outcome === 'right by itself' ? 'right after a repair' : outcome,
  };
}

/** Counts the keys for which etcd returns the right value, and Quorate does not, while running and in the end. */
export function countEtcdOnly({ fixture }: Round, ours: Trial, theirs: Trial): { running: number; atEnd: number } {
  const count = (our: Keys = new Map(), their: Keys = new Map()) => {
    const ourTruth = truthOf(fixture, ours.running, { keys: our }).workload.keysAt(Infinity);
    const theirTruth = truthOf(fixture, theirs.running, { keys: their }).workload.keysAt(Infinity);
    const isRightInBoth = (key: string, value: string) => theirTruth.get(key) === value && ourTruth.get(key) === value;
    return [...their].filter(([key, value]) => isRightInBoth(key, value) && our.get(key) !== value).length;
  };
  // A key counts as well if etcd has served it only until its restart.
  const lastServed = theirs.served?.keys ?? theirs.running?.keys;
  return { running: count(ours.running?.keys, theirs.running?.keys), atEnd: count(ours.served?.keys, lastServed) };
}
