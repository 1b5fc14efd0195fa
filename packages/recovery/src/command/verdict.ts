import type { MemberInfo } from '@quorate/api';
import { keepFlag } from '../directory/advice.ts';
import type { Space } from '../directory/check-space.ts';
import type { Progress, Work } from '../directory/recovery-file.ts';
import { type Copy, type Findings, isSameCluster, type RunningMember, withData } from './findings.ts';

/** The change of the members with which a cluster gives this member a seat. */
export interface Replacement {
  readonly cluster: RunningMember;
  /** The client URLs of the voters that have responded as members of this cluster. */
  readonly clientUrls: readonly string[];
  readonly removedId: bigint | undefined;
  /** The cluster already lists a member that has never started, which this member can become. */
  readonly added: MemberInfo | undefined;
  readonly isLearner: boolean;
  readonly promotes: boolean;
}

export interface Plan {
  readonly kind: 'plan';
  readonly summary: string;
  readonly losses: readonly string[];
  /** Tells the operator what to do afterwards. */
  readonly next: string;
  readonly work: Work;
  /** The free space that the new files need. */
  readonly space?: Space | undefined;
  /** The own files are healed first, as a start would heal them. */
  readonly heals?: boolean;
  /** The plan only heals, or only writes another directory. */
  readonly leavesFiles?: boolean;
  /** The plan may lose writes, and the operator has not said whether a backup exists. */
  readonly asksForBackup?: boolean;
  readonly replacement?: Replacement | undefined;
  /** The plan finishes this earlier one. */
  readonly progress?: Progress | undefined;
}

export type Verdict =
  | Plan
  | { readonly kind: 'needless'; readonly reason: string }
  /** `mayPass` means that the reason normally ends within seconds. */
  | {
      readonly kind: 'refused';
      readonly reason: string;
      readonly mayPass: boolean;
      /** The verdict depends on a salvage of this copy, which the findings lack. */
      readonly salvages?: Copy;
      /** The verdict depends on the backup, which the findings lack. */
      readonly readsBackup?: { readonly compares: Copy | undefined };
      /** The command can continue with the flags of one of these choices. */
      readonly choices?: readonly { readonly flags: readonly string[]; readonly effect: string }[];
    };

export const refused = (reason: string, mayPass = false): Verdict => ({ kind: 'refused', reason, mayPass });
export const startText = 'Start this member as usual.';
export const backupText = 'To restore a saved snapshot or a continuous backup, add --keep=FILE or --keep=LOCATION.';
export const needless = (reason: string): Verdict => ({ kind: 'needless', reason: `${reason} ${startText}` });

export function askForChoice({ own, compared, earlierCopies, others }: Findings, reason: string): Verdict {
  const copies = [own, ...compared].filter(({ contents }) => contents.database !== undefined || contents.hasWholeLog);
  const paths = [...copies.map(({ layout }) => layout.root), ...(own.state.kind === 'incomplete' ? earlierCopies : [])];
  const clusters = withData(others).filter((one, i, all) => all.findIndex((each) => isSameCluster(one, each)) === i);
  const first = withData(others).some(({ hasMajority }) => hasMajority) ? '; stop the other members first' : '';
  const choices = [
    ...paths.map((path) => `${keepFlag(path)} continues with that directory${first}`),
    ...clusters.map(
      ({ url, revision }) => `${keepFlag(url)} joins that cluster${revision === 1 ? ', which has no keys' : ''}`,
    ),
    '--keep=FILE restores a saved snapshot',
    '--keep=LOCATION restores a continuous backup',
  ];
  return refused([`${reason} Repeat the command with one of these flags:`, ...choices].join('\n  '));
}
