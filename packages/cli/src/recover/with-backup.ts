import {
  highestRevisionOf,
  loadRestores,
  loadTimelines,
  Succession,
  withPlan,
  writeDatabase,
} from '@quorate/backup/parts';
import { hasCode } from '@quorate/base';
import type { BackupMoment } from '@quorate/recovery';
import type { ContinuousBackup } from 'quorate/parts';
import { chooseRestore } from '../backup/choose-restore.ts';
import { momentFlags } from '../backup/moment-flags.ts';
import { planText, type Source, withSource } from '../backup/source.ts';
import { ExitError, type Invocation } from '../command-line/command.ts';
import { repeatCommand } from './repeat-command.ts';

/** A continuous backup, as a recovery uses it. */
interface OpenBackup extends ContinuousBackup {
  /** Clients may have seen this revision. */
  readonly highestRevision: number;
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
      highestRevision: highestRevisionOf(await loadTimelines(source, undefined), await loadRestores(source.store)),
      write: (path, isCompared) =>
        writeMoment(invocation, source, path, isCompared).catch((error: unknown) => {
          if (isChosen || !(error instanceof ExitError) || !hasCode(error.cause, 'backup/choice')) throw error;
          const other = `For the data of the member alone:\n  ${repeatCommand(invocation, ['--without-backup'])}`;
          throw new ExitError(error.exitCode, `${error.message}\n\n${other}`, { cause: error.cause });
        }),
      writeRevision: (timeline, revision, path) => writeRevision(source, timeline, revision, path),
    });
  return withSource(invocation, open, location);
}

/**
 * Returns the latest timeline if a restore or a recovery has begun its history, also from a snapshot file. The earlier
 * histories were then given up on purpose.
 */
async function findRestoredTimeline(source: Source): Promise<string | undefined> {
  const [only, rival] = new Succession(await loadTimelines(source, undefined)).latest;
  return rival === undefined && only?.manifest.descent?.length ? only.id : undefined;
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
  const command = repeatCommand(invocation, [], ['yes', ...momentFlags.map(({ name }) => name)]);
  const chosen = await chooseRestore(source, flags, { command, confirmFlag: flags.isOn('yes') ? '--yes' : undefined });
  const { plan, isReplaced } = await chosen.write(path);
  const { id, clusterId, manifest } = plan.period.timeline;
  return {
    timeline: id,
    revision: plan.revision,
    clusterId,
    instanceId: manifest.instance,
    isReplaced,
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
