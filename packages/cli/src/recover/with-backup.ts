import {
  bumpStep,
  loadRestores,
  loadTimelines,
  recordRestore,
  restoreOf,
  Succession,
  spanOf,
  withPlan,
  writeDatabase,
} from '@quorate/backup/parts';
import { hasCode, messageOf } from '@quorate/base';
import { type BackupMoment, clockRevision, revisionGap } from '@quorate/recovery';
import type { ContinuousBackup } from 'quorate/parts';
import { chooseRestore } from '../backup/choose-restore.ts';
import { momentFlags } from '../backup/moment-flags.ts';
import { planText, type Source, withSource } from '../backup/source.ts';
import { ExitError, type Invocation } from '../command-line/command.ts';
import { repeatCommand } from './repeat-command.ts';

/** A continuous backup, as a recovery uses it. */
export interface OpenBackup extends ContinuousBackup {
  /** Clients may have seen this revision. */
  readonly highestRevision: number;
  /** Records the first revision of the new cluster, so that a later restore knows that cluster. */
  record(revision: number): Promise<void>;
}

/** @param isChosen the operator wants the data of the backup, whatever the member has */
export function withBackup(
  invocation: Invocation,
  { location, isChosen }: { readonly location: string; readonly isChosen: boolean },
  use: (backup: OpenBackup) => Promise<void>,
): Promise<void> {
  const open = async (source: Source) =>
    use({
      name: location,
      highestRevision: await readHighestRevision(source),
      write: (path, isCompared) =>
        writeMoment(invocation, source, path, isCompared).catch((error: unknown) => {
          if (isChosen || !(error instanceof ExitError) || !hasCode(error.cause, 'backup/choice')) throw error;
          const other = `For the data of the member alone:\n  ${repeatCommand(invocation, ['--without-backup'])}`;
          throw new ExitError(error.exitCode, `${error.message}\n\n${other}`, { cause: error.cause });
        }),
      writeRevision: (timeline, revision, path) => writeRevision(source, timeline, revision, path),
      record: (revision) => record(source, revision),
    });
  return withSource(invocation, open, location);
}

/**
 * Returns the revision to which the plan adds `revisionGap`. The sum comes from the clock, because an earlier restore
 * may have left no record.
 */
async function readHighestRevision(source: Source): Promise<number> {
  const saved = (await loadTimelines(source, undefined)).map((one) => spanOf(one).lastRevision);
  const restored = (await loadRestores(source.store).catch(() => [])).map(({ revision, bump }) => revision + bump);
  return clockRevision(source.clock.wallMs(), Math.max(0, ...saved, ...restored)) - revisionGap;
}

/**
 * Returns the latest timeline if a restore or a recovery has begun it, also without a record. No cluster that has
 * started empty has such revisions, so the earlier histories were given up on purpose.
 */
async function findRestoredTimeline(source: Source): Promise<string | undefined> {
  const [only, rival] = new Succession(await loadTimelines(source, undefined)).latest;
  return only !== undefined && rival === undefined && spanOf(only).firstRevision >= bumpStep ? only.id : undefined;
}

async function writeMoment(
  invocation: Invocation,
  source: Source,
  path: string,
  isCompared: boolean,
): Promise<BackupMoment> {
  const { flags } = invocation;
  const restored = isCompared && !flags.isSet('timeline') ? await findRestoredTimeline(source) : undefined;
  if (restored !== undefined) flags.set('timeline', restored);
  const omitted = momentFlags.map(({ name }) => name);
  const caller = { command: repeatCommand(invocation, [], omitted), cluster: [], member: '', isTentative: true };
  const chosen = await chooseRestore(source, flags, caller);
  const { plan } = await chosen.write(path);
  const { id, clusterId, manifest } = plan.period.timeline;
  return {
    timeline: id,
    revision: plan.revision,
    clusterId,
    instanceId: manifest.instance,
    hasChosenUsers: flags.isSet('users-from'),
    text: planText(plan, chosen.moment),
  };
}

async function writeRevision(source: Source, timeline: string, revision: number, path: string): Promise<boolean> {
  try {
    await withPlan(source, { timeline, revision }, (plan) => writeDatabase(source, plan, path));
    return true;
  } catch (error) {
    if (hasCode(error, 'backup/moment')) return false;
    throw error;
  } finally {
    source.endProgress();
  }
}

async function record({ store, note }: Source, revision: number): Promise<void> {
  try {
    // No other member is restored with this one, so only the sum of the revision and the bump matters.
    await recordRestore(store, { ...restoreOf('', 1, [], ''), bump: revision - 1 });
  } catch (error) {
    note(`The recovery cannot be recorded in the backup: ${messageOf(error)}`);
  }
}
