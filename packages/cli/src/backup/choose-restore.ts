import { stat } from 'node:fs/promises';
import {
  chooseBump,
  compactDatabase,
  defaultTtlSeconds,
  loadRestores,
  type Moment,
  type Plan,
  recordRestore,
  restoreOf,
  type SettledUsers,
  settleUsers,
  withSettledPlan,
  writeDatabase,
} from '@quorate/backup/parts';
import { messageOf } from '@quorate/base';
import { clockRevision } from '@quorate/recovery';
import type { FlagValues } from '../command-line/flag.ts';
import { withChoices } from './print-choices.ts';
import { momentOf, type Source } from './source.ts';

/** A database below this size fits any usual quota with its history. */
const compactBytesMin = 512 * 1024 * 1024;

/** The command that restores. It has the `momentFlags` of moment-flags.ts, and may have `--bump-revision`. */
export interface RestoreCaller {
  /** Its command line without the moment's flags, quoted for a shell. Each printed choice appends its own flags. */
  readonly command: string;
  /** These words, such as the peer URLs and the token, are equal for all members of the new cluster. */
  readonly cluster: readonly string[];
  /** The name of the member to restore. */
  readonly member: string;
  /** Other members are restored too, perhaps at the same time, and must get the same bump. */
  readonly hasPeers?: boolean;
  /** The caller may discard the database, so `write` does not record the restore in the backup. */
  readonly isTentative?: boolean;
}

/** What a restore contains. */
export interface RestorePlan {
  /** Has the timeline in `period.timeline`, the revision, and the snapshot to start from. */
  readonly plan: Plan;
  readonly users: SettledUsers;
  /** The caller adds this number to the revision of the database, and marks the result as compacted. */
  readonly bump: number;
}

export interface WrittenRestore extends RestorePlan {
  /** The number of puts and deletes after the snapshot. */
  readonly changes: number;
}

export interface ChosenRestore extends RestorePlan {
  /** The moment that the flags ask for. */
  readonly moment: Moment;
  /**
   * Writes the database, without a checksum at its end and without the bump, and records the restore in the backup. The
   * result has the same timeline and revision. It has another snapshot if a file proves damaged, and another bump if
   * the backup is read-only, so use the bump of the result.
   * @throws ExitError with the choices, if a damaged file leaves a choice
   */
  write(path: string): Promise<WrittenRestore>;
}

/**
 * Plans the restore of the moment that the flags name. It changes nothing.
 * @throws ExitError with a command for each choice, if the restore would have to guess. Its cause has the code
 * backup/choice.
 * @throws CodedError backup/empty, backup/moment
 */
export async function chooseRestore(source: Source, flags: FlagValues, caller: RestoreCaller): Promise<ChosenRestore> {
  const moment = momentOf(flags, source);
  const restores = await loadRestores(source.store).catch(() => undefined);
  const givenBump = flags.isSet('bump-revision') ? flags.integer('bump-revision') : undefined;
  const recordOf = ({ period, revision }: Plan) =>
    restoreOf(period.timeline.id, revision, caller.cluster, caller.member);
  const withRestore = <Result>(asked: Moment, work: (restore: RestorePlan, clockBump: number) => Promise<Result>) =>
    withChoices(caller.command, moment, () =>
      withSettledPlan(source, asked, restores ?? [], async (keysPlan, { later, highestRevision: highest }) => {
        const users = await settleUsers(source, keysPlan, asked, later);
        const plan = { ...keysPlan, usersFrom: users.snapshot };
        const highestStart = Math.max(highest, ...(restores ?? []).map(({ revision, bump }) => revision + bump));
        // A restore of a snapshot file leaves no record, so only the clock gives a higher revision than that restore.
        const clockBump = givenBump ?? clockRevision(source.clock.wallMs(), highestStart) - plan.revision;
        const bump =
          givenBump ?? (restores && caller.hasPeers ? chooseBump(recordOf(plan), restores, highest) : clockBump);
        return work({ plan, users, bump }, clockBump);
      }),
    );
  const chosen = await withRestore(moment, async (restore) => restore);

  const record = async (plan: Plan, bump: number, clockBump: number): Promise<number> => {
    try {
      if (bump > 0 && caller.isTentative !== true) await recordRestore(source.store, { ...recordOf(plan), bump });
      return bump;
    } catch (error) {
      const effect = givenBump === undefined && caller.hasPeers ? ', so its revision comes from the clock' : '';
      source.note(`The restore cannot be recorded in the backup${effect}: ${messageOf(error)}`);
      return caller.hasPeers ? clockBump : bump;
    }
  };
  // A job that still runs must not move the latest moment between the plan and the write.
  const { period, revision } = chosen.plan;
  const pinned = { ...moment, timeline: period.timeline.id, ...(moment.timeMs === undefined && { revision }) };
  const write = (path: string) =>
    withRestore(pinned, async ({ plan, users }, clockBump) => {
      const changes = await writeKeys(source, plan, chosen.bump, path);
      return { plan, users, changes, bump: await record(plan, chosen.bump, clockBump) };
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
