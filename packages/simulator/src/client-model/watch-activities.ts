import { nextBelow } from '@quorate/base';
import { ClusterReplacedError, CompactedError, type KeyEvent, type KeyValue, type Watch } from '@quorate/client';
import { chance, pick } from '@quorate/simulated-io';
import { type Change, type ChangeLog, changeOf, dataPrefix, describeChanges, describeEntries } from './change-log.ts';
import { put } from './key-activities.ts';
import type { Model } from './model.ts';
import { abortReason, createController, type Program } from './program.ts';

/** The record of one watch. */
interface Watched {
  readonly watch: Watch<KeyEvent>;
  readonly log: ChangeLog;
  readonly after: number;
  readonly seen: Change[];
  /** The cluster at the end of the watch; undefined while it is active. */
  endLog?: ChangeLog;
}

/** Watches the data keys, ends the watch in some way, and may continue with another one. */
export async function watchKeys(program: Program, fromRevision?: number): Promise<void> {
  const { model, client, random, name } = program;
  const { log } = model;
  const controller = createController();
  const watch = client.watch({ prefix: dataPrefix }, { fromRevision, signal: controller.signal });
  let isStopped = false;
  const stop = () => {
    isStopped = true;
    if (chance(random, 0.5)) controller.abort(abortReason);
    else void watch.close();
  };
  program.sometime(0.3, stop);
  const written = fromRevision === undefined ? put(program).catch(() => undefined) : undefined;
  await watch.created;
  const watched: Watched = { watch, log, after: watch.revision, seen: [] };
  const revision = await written;
  // A new watch cannot know that the revision of the program belongs to another cluster.
  if (log !== model.log) return watch.close();
  if (revision !== undefined)
    model.check('own-write', revision > watched.after, `${name} misses its write at ${revision}`);
  model.finalChecks.push(() => checkWatch(model, watched));
  const eventsMax = chance(random, 0.6) ? 1 + nextBelow(random, 8) : Number.POSITIVE_INFINITY;
  const take = async (events: readonly KeyEvent[]) => {
    model.check('stop', !isStopped && !program.isClosed, `${name} gets an event after the end of its watch`);
    watched.seen.push(...events.map(changeOf));
    if (chance(random, 0.02)) stop();
    if (!model.isEnding && chance(random, 0.3)) await program.pause(50);
    return watched.seen.length < eventsMax;
  };
  try {
    await pick(random, loops)(watch, take);
  } catch (error) {
    const hasReason = error instanceof ClusterReplacedError ? log !== model.log : error instanceof CompactedError;
    model.check('watch', hasReason || error === abortReason, `the watch of ${name} fails: ${error}`);
    if (error !== abortReason) return;
  } finally {
    watched.endLog = model.log;
  }
  await program.pause(300);
  if (log === model.log && !model.isEnding && chance(random, 0.7)) await watchKeys(program, watch.revision + 1);
}

/** Reads a watch until `take` returns false. */
type Loop = (watch: Watch<KeyEvent>, take: (events: readonly KeyEvent[]) => Promise<boolean>) => Promise<void>;

const loops: readonly Loop[] = [
  async (watch, take) => {
    for await (const event of watch) if (!(await take([event]))) break;
  },
  async (watch, take) => {
    for await (const { events } of watch.batches()) if (!(await take(events))) break;
  },
  (watch, take) =>
    watch.forEach(async (event) => {
      if (!(await take([event]))) throw abortReason;
    }),
];

function checkWatch(model: Model, { watch, log, after, seen, endLog }: Watched): void {
  const text = describeChanges(seen);
  if (endLog === undefined) {
    const last = describeChanges(model.log.between(0).slice(-1));
    model.check('watch-current', text.endsWith(last), `an active watch has not reached ${last}`);
  }
  if (log !== (endLog ?? model.log)) {
    const puts = seen.filter(({ value }) => value !== undefined);
    model.check(
      'watch-restore',
      model.logs.some((one) => puts.every((change) => one.has(change))),
      `a watch mixes two histories: ${text}`,
    );
    return;
  }
  model.check('watch', describeChanges(log.between(after)).startsWith(text), `a watch after ${after} has seen ${text}`);
  const covered = log.between(after, watch.revision).length;
  // Only the events of an incomplete transaction may come again.
  const repeated = seen[covered];
  const isExact =
    repeated === undefined ? covered === seen.length : log.between(after, repeated.revision).length > seen.length;
  model.check('resume', isExact, `watch.revision is ${watch.revision} after ${text}`);
}

/** Keeps a mirror, and a second copy that follows from the changes that the mirror reports. */
export async function mirrorKeys(program: Program): Promise<void> {
  const { model, client, name } = program;
  const controller = createController();
  program.sometime(0.25, () => controller.abort(abortReason));
  const mirror = await client.mirror(dataPrefix, { signal: controller.signal });
  let isClosed = false;
  program.sometime(0.25, () => {
    isClosed = true;
    void mirror.close();
  });
  const isStopped = () => isClosed || controller.signal.aborted || program.isClosed;
  if (isStopped()) return;
  const copy = new Map<string, KeyValue>([...mirror].map((entry) => [entry.key, entry]));
  mirror.subscribe((changes) => {
    model.check('stop', !isStopped(), `${name} gets changes after the end of its mirror`);
    for (const { key, current } of changes) {
      if (current === undefined) copy.delete(key);
      else copy.set(key, current);
    }
    const state = describeEntries(mirror);
    model.check('subscribe', describeEntries(copy.values()) === state, `the changes do not lead to ${state}`);
    model.checkState('mirror', mirror.revision, state);
  });
  model.finalChecks.push(() => {
    if (isStopped()) return;
    const isCurrent = !mirror.signal.aborted && describeEntries(mirror) === model.log.stateAt(model.log.revision);
    model.check('mirror-current', isCurrent, `the mirror of ${name} stays at ${mirror.revision}`);
  });
  await program.pause(300);
  const { log } = model;
  const revision = await put(program);
  await mirror.waitFor(revision, { timeoutMs: 1_000 });
  if (log !== model.log || isStopped()) return;
  const [reached, state] = [mirror.revision, describeEntries(mirror)];
  model.finalChecks.push(() =>
    model.check(
      'wait-for',
      reached >= revision && log.stateAt(reached) === state,
      `the mirror of ${name} lacks ${revision}`,
    ),
  );
}
