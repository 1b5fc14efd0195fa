import { stat } from 'node:fs/promises';
import {
  compactDatabase,
  defaultTtlSeconds,
  type Moment,
  type Plan,
  type SettledUsers,
  settleUsers,
  withSettledPlan,
  writeDatabase,
} from '@quorate/backup/parts';
import { chooseRevision } from '@quorate/recovery';
import type { FlagValues } from '../command-line/flag.ts';
import { type RepeatedCommand, withChoices } from './print-choices.ts';
import { momentOf, type Source } from './source.ts';

/** A database below this size fits any usual quota with its history. */
const compactBytesMin = 512 * 1024 * 1024;

/** What a restore contains. */
export interface RestorePlan {
  /** Has the timeline in `period.timeline`, the revision, and the snapshot to start from. */
  readonly plan: Plan;
  readonly users: SettledUsers;
  /** The caller adds this number to the revision of the database. */
  readonly bump: number;
  /** Clients have used an unrelated history since, so the caller marks the whole history as compacted. */
  readonly isReplaced: boolean;
}

export interface WrittenRestore extends RestorePlan {
  /** The number of puts and deletes after the snapshot. */
  readonly changes: number;
}

export interface ChosenRestore extends RestorePlan {
  /** The moment that the flags ask for. */
  readonly moment: Moment;
  /**
   * Writes the database, without a checksum at its end and without the bump. The result has the same timeline and
   * revision. It has another snapshot if a file proves damaged.
   * @throws ExitError with the choices, if a damaged file leaves a choice
   */
  write(path: string): Promise<WrittenRestore>;
}

/**
 * Plans the restore of the moment that the flags name. It changes nothing.
 * @param flags have the `momentFlags` of moment-flags.ts, and may have `--bump-revision`
 * @throws ExitError with a command for each choice, if the restore would have to guess. Its cause has the code
 * backup/choice.
 * @throws CodedError backup/empty, backup/moment
 */
export async function chooseRestore(
  source: Source,
  flags: FlagValues,
  caller: RepeatedCommand,
): Promise<ChosenRestore> {
  const moment = momentOf(flags, source);
  const givenBump = flags.isSet('bump-revision') ? flags.integer('bump-revision') : undefined;
  const withRestore = <Result>(asked: Moment, work: (restore: RestorePlan) => Promise<Result>) =>
    withChoices(caller, moment, () =>
      withSettledPlan(source, asked, async (keysPlan, { later, isReplaced, highestRevision }) => {
        const users = await settleUsers(source, keysPlan, asked, later);
        const bump = givenBump ?? chooseRevision(source.clock.wallMs(), highestRevision) - keysPlan.revision;
        return work({ plan: { ...keysPlan, usersFrom: users.snapshot }, users, bump, isReplaced });
      }),
    );
  const chosen = await withRestore(moment, async (restore) => restore);
  // A job that still runs must not move the latest moment between the plan and the write.
  const { period, revision } = chosen.plan;
  const pinned = { ...moment, timeline: period.timeline.id, ...(moment.timeMs === undefined && { revision }) };
  const write = (path: string) =>
    withRestore(pinned, async ({ plan, users }) => {
      const { bump, isReplaced } = chosen;
      return { plan, users, bump, isReplaced, changes: await writeKeys(source, plan, bump, path) };
    });
  return { ...chosen, moment, write };
}

/** @returns the number of changes after the snapshot */
async function writeKeys(source: Source, plan: Plan, bump: number, path: string): Promise<number> {
  const { changes, unknownLeases } = await writeDatabase(source, plan, path);
  source.endProgress();
  if (unknownLeases > 0) {
    source.note(`${unknownLeases} leases had ended before the job saw them, and get a TTL of ${defaultTtlSeconds} s.`);
  }
  // The cluster has compacted the changes on the way, and their history could exceed its quota.
  if (bump > 0 && (await stat(path)).size > Math.max(compactBytesMin, plan.snapshot.bytes)) {
    await source.during('compacting', compactDatabase(source, path));
  }
  return changes;
}
