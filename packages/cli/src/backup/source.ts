import { rmSync } from 'node:fs';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { baseNameOf, createDecoding, type Moment, openStore, type Plan, type RestoreDeps } from '@quorate/backup/parts';
import { hasCode, type Logger, silentLogger } from '@quorate/base';
import { NodeClock, NodeDisk, NodeRandom } from '@quorate/base/node';
import { cleanUpOnSignal } from '../clean-up-on-signal.ts';
import { badArguments } from '../command-line/arguments.ts';
import { badFeature, ExitError, exitCodes, type Invocation } from '../command-line/command.ts';
import type { FlagValues } from '../command-line/flag.ts';
import { Progress } from '../command-line/progress.ts';
import { localTime } from '../local-time.ts';
import { withExitCodes } from '../utl/failures.ts';
import { readKeyFile } from './keys.ts';
import { parseMomentMs } from './times.ts';

export interface Source extends RestoreDeps {
  /** Tells the person something, beside the output. */
  readonly note: (text: string) => void;
  readonly endProgress: () => void;
  /** Shows a step whose progress is unknown. */
  readonly during: (step: string, work: Promise<void>) => Promise<void>;
}

/** Runs a command that reads the backup of `--from`. */
export function withSource(
  { program, flags }: Invocation,
  work: (source: Source) => Promise<void>,
  location = flags.text('from'),
): Promise<void> {
  let progress: { readonly step: string; readonly line: Progress } | undefined;
  const endProgress = () => progress?.line.end();
  const note = (text: string) => {
    endProgress();
    program.stderr.write(`${text}\n`);
  };
  const onProgress = (step: string, bytes: number, totalBytes: number) => {
    if (progress?.step !== step) {
      endProgress();
      progress = { step, line: new Progress(program.stderr, step) };
    }
    progress.line.report(bytes, totalBytes);
  };
  const during = (step: string, work: Promise<void>) => new Progress(program.stderr, step).during(work);
  const logger: Logger = { ...silentLogger, warn: (message) => note(`Warning: ${message}`) };
  return withExitCodes(async () => {
    const identities = flags.isSet('identity-file') ? await readKeyFile(flags.text('identity-file')) : [];
    const decoding = await createDecoding(identities);
    const store = await openStore(location, { env: program.env, logger });
    const machine = { disk: new NodeDisk(), clock: new NodeClock(), random: new NodeRandom() };
    try {
      await work({ ...machine, store, decoding, logger, showTime: localTime, onProgress, note, endProgress, during });
    } catch (error) {
      if (!hasCode(error, 'disk/no-space') && !hasCode((error as Error).cause, 'disk/no-space')) throw error;
      const place = flags.isSet('data-dir')
        ? flags.text('data-dir')
        : 'the temporary directory; choose another with --temp-dir';
      throw new ExitError(exitCodes.failure, `there is no space for the database in ${place}`);
    } finally {
      endProgress();
      store.close();
    }
  });
}

export const timelineOf = (flags: FlagValues): string | undefined =>
  flags.isSet('timeline') ? flags.text('timeline').replace(/\/$/, '') : undefined;

export function momentOf(flags: FlagValues, source: Source): Moment {
  if (flags.isSet('revision') && flags.isSet('time')) throw badArguments('give --revision or --time, not both');
  const nameIn = (flag: string) => (flags.isSet(flag) && baseNameOf({ name: flags.text(flag) })) || undefined;
  return {
    timeline: timelineOf(flags),
    revision: flags.isSet('revision') ? flags.integer('revision') : undefined,
    timeMs: flags.isSet('time') ? timeOf(flags.text('time'), source) : undefined,
    snapshot: nameIn('snapshot'),
    usersFrom: nameIn('users-from'),
  };
}

/** Parses a time, and prints how it has understood it. */
export function timeOf(text: string, { note }: Source): number {
  const nowMs = Date.now();
  const timeMs = parseMomentMs(text, nowMs);
  note(`The time is understood as ${localTime(timeMs)}${timeMs > nowMs ? ', which is in the future' : ''}.`);
  return timeMs;
}

/** Describes the moment of a plan. For the last revision it adds the time until which the backup is complete. */
export function planText({ revision, period }: Plan, { timeMs }: Moment): string {
  const isLast = timeMs === undefined && revision === period.lastRevision;
  return `revision ${revision} of timeline ${period.timeline.id}${isLast ? `, its last one (${localTime(period.untilMs)})` : ''}`;
}

export function wantsJson(flags: FlagValues): boolean {
  const format = flags.text('write-out');
  if (format !== 'simple' && format !== 'json') throw badFeature('the format is simple or json');
  return format === 'json';
}

/** Provides the path of a database that only this user can read, and removes it afterwards, also at a signal. */
export async function withTemporaryFile(flags: FlagValues, work: (path: string) => Promise<void>): Promise<void> {
  const folder = await mkdtemp(join(flags.text('temp-dir') || tmpdir(), 'quorate-backup-'));
  const remove = () => rmSync(folder, { recursive: true, force: true });
  const stopListening = cleanUpOnSignal(remove);
  // The program exits at once when the reader of its output has gone.
  process.once('exit', remove);
  try {
    await work(join(folder, 'db'));
  } finally {
    stopListening();
    process.off('exit', remove);
    remove();
  }
}
