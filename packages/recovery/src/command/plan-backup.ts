import { counted, shellWord } from '@quorate/text-formats';
import { keepFlag } from '../directory/advice.ts';
import type { BackupMoment, Copy, Findings, SavedState } from './findings.ts';
import type { Verdict } from './verdict.ts';

/** The plan has this line if it may lose writes, and the operator has not said whether a backup exists. */
export const askForBackupText =
  'A continuous backup may have writes that this plan loses. If the cluster has one, add --backup=LOCATION.';

/** Returns the verdict that asks for the last moment of the backup, and for its comparison with a copy. */
export const readBackup = (compares: Copy | undefined): Verdict => ({
  kind: 'refused',
  reason: 'The backup must be read first.',
  mayPass: false,
  readsBackup: { compares },
});

/** Lets the operator choose between the backup and a copy. */
export function askForSource(findings: Findings, copy: Copy, moment: BackupMoment, reason: string): Verdict {
  const { backupName = '', wantsSalvage } = findings;
  const { root } = copy.layout;
  const choices = [
    {
      flags: [keepFlag(backupName), `--timeline=${shellWord(moment.timeline)}`],
      effect: `restores the backup, and loses the writes that only ${root} has`,
    },
    {
      flags: [...(wantsSalvage === true ? ['--salvage'] : []), '--without-backup'],
      effect: `continues with ${root}, and loses the writes that only the backup has`,
    },
  ];
  return { kind: 'refused', reason, mayPass: false, choices };
}

/** Returns the lines of a plan that restores the backup because it has all writes of a copy. */
export function newerBackupLines({ layout }: Copy, { moment, comparison }: SavedState): string[] {
  if (comparison?.kind !== 'backup') return [];
  const more = moment.revision - comparison.revision;
  const gain = more === 0 ? 'newer users or roles' : counted(more, 'later revision');
  return [
    `The backup has the keys of ${layout.root} at revision ${comparison.revision}, and ${gain}.`,
    ...(comparison.dropsEntries
      ? ['The log ends with writes that the cluster has not committed. They are dropped.']
      : []),
  ];
}
