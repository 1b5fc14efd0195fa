import { rmSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import {
  baseNameOf,
  bumpStep,
  chooseBump,
  chooseUsers,
  compactDatabase,
  defaultTtlSeconds,
  loadRestores,
  loadTimelines,
  type Moment,
  type Plan,
  recordRestore,
  restoreOf,
  Succession,
  spanOf,
  type Timeline,
  type UsersChoice,
  type WrittenDatabase,
  withPlan,
  writeDatabase,
} from '@quorate/backup/parts';
import { messageOf, noMetrics, silentLogger } from '@quorate/base';
import { sha256 } from '@quorate/base/node';
import { restoreDirectoryName } from '@quorate/storage';
import { restoreSnapshot } from 'quorate/parts';
import { cleanUpOnSignal } from '../clean-up-on-signal.ts';
import { badArguments } from '../command-line/arguments.ts';
import type { Invocation } from '../command-line/command.ts';
import { Progress } from '../command-line/progress.ts';
import { localTime } from '../local-time.ts';
import { layoutOfFlags, newMemberOf } from '../utl/new-member-flags.ts';
import { momentOf, planText, type Source, wantsJson, withSource } from './source.ts';

/** A database below this size fits any usual quota with its history. */
const compactBytesMin = 512 * 1024 * 1024;

interface Restored extends WrittenDatabase {
  readonly plan: Plan;
  readonly bump: number;
  readonly users: UsersChoice;
}

/** Creates a data directory as of a moment. */
export function restore(invocation: Invocation): Promise<void> {
  const { flags, program } = invocation;
  const isJson = wantsJson(flags);
  if (flags.text('data-dir') === '') throw badArguments('--data-dir is empty');
  return withSource(invocation, async (source) => {
    const [start, usersFrom] = ['snapshot', 'users-from'].map(
      (flag) => baseNameOf({ name: flags.text(flag) }) || undefined,
    );
    const moment = { ...momentOf(invocation, source), snapshot: start, usersFrom };
    const timelines = await loadTimelines(source, undefined);
    const highest = Math.max(...timelines.map((one) => spanOf(one).lastRevision));
    const restored = await withPlan(source, moment, async (keysPlan) => {
      const users = await chooseUsers(source, keysPlan, moment);
      const plan = { ...keysPlan, usersFrom: users.snapshot };
      const { bump, record } = await bumpOf(invocation, source, plan, highest);
      return { plan, bump, users, ...(await writeDirectory(invocation, source, { plan, bump, record })) };
    });
    const { plan, bump, changes, unknownLeases, users } = restored;
    warnOfUsers(source, users);
    if (unknownLeases > 0) {
      source.note(
        `Warning: ${unknownLeases} leases had ended before the job saw them, and get a TTL of ${defaultTtlSeconds} s.`,
      );
    }
    if (moment.revision === undefined && moment.timeMs === undefined) warnOfOtherHistories(source, timelines, plan);
    source.endProgress();
    const { period, revision, snapshot } = plan;
    const ofUsers = { usersFrom: users.snapshot.name, usersConfirmed: users.doubt === undefined };
    const result = { timeline: period.timeline.id, revision, bump, changes, snapshot: snapshot.name, ...ofUsers };
    program.stdout.write(isJson ? `${JSON.stringify(result)}\n` : report(invocation, moment, restored));
  });
}

function warnOfUsers({ note }: Source, { doubt, alternatives }: UsersChoice): void {
  if (doubt === undefined) return;
  const choice = alternatives.length === 0 ? '.' : ', or restore again into an empty directory:';
  const advice = `Check the users, roles and passwords before clients connect${choice}`;
  note([`Warning: ${doubt}.`, advice, ...alternatives.map((line) => `  ${line}`)].join('\n'));
}

/** Returns the snapshot of the users, unless the restore starts from that snapshot. */
const otherSnapshotOf = ({ snapshot, usersFrom }: Plan) => (usersFrom?.name === snapshot.name ? undefined : usersFrom);

/** The latest timeline may be that of a cluster that has started without its data. */
function warnOfOtherHistories({ note }: Source, timelines: readonly Timeline[], { period, revision }: Plan): void {
  const hasHigher = timelines.some((timeline) => spanOf(timeline).lastRevision > revision);
  const earlier = new Succession(timelines).predecessorsOf(period.timeline);
  if (!hasHigher && earlier.every(({ continuedBy }) => continuedBy !== undefined)) return;
  const finding = hasHigher ? 'has higher revisions' : 'has an earlier history';
  note(`Warning: another timeline ${finding}, so the cluster was restored or replaced; see "quorate backup list".`);
}

const hasPeers = ({ flags }: Invocation): boolean =>
  new Set(flags.list('initial-cluster').map((member) => member.split('=')[0])).size > 1;

/**
 * Clients may have seen the revisions of an earlier restore.
 * @returns the bump, and a function that records it for later restores
 */
async function bumpOf(
  { flags }: Invocation,
  { store, note }: Source,
  { period, revision }: Plan,
  highestSaved: number,
) {
  const cluster = [...flags.list('initial-cluster').toSorted(), flags.text('initial-cluster-token')];
  const own = restoreOf(period.timeline.id, revision, cluster, flags.text('name'));
  const loadRecords = () =>
    loadRestores(store).catch((error: unknown) => {
      note(
        `Warning: revisions may repeat those of an earlier restore, whose record cannot be read: ${messageOf(error)}`,
      );
      return [];
    });
  const bump = flags.isSet('bump-revision')
    ? flags.integer('bump-revision')
    : chooseBump(own, await loadRecords(), highestSaved);
  const record = async () => {
    if (bump === 0) return;
    await recordRestore(store, { ...own, bump }).catch((error: unknown) =>
      note(
        `Warning: the restore cannot be recorded in the backup (${messageOf(error)}). ` +
          `Until a job has saved the new cluster, give a later restore --bump-revision=${bump + bumpStep}.`,
      ),
    );
  };
  return { bump, record };
}

async function writeDirectory(
  invocation: Invocation,
  source: Source,
  { plan, bump, record }: { readonly plan: Plan; readonly bump: number; readonly record: () => Promise<void> },
): Promise<WrittenDatabase> {
  const { flags, program } = invocation;
  // Members that were restored to different moments get different cluster ids, and so reject each other.
  const other = otherSnapshotOf(plan);
  const origin = hasPeers(invocation)
    ? ` ${plan.snapshot.name} ${plan.revision} ${bump}${other ? ` ${other.name}` : ''}`
    : '';
  const member = await newMemberOf(flags, source.clock, silentLogger, origin);
  const layout = layoutOfFlags(flags);
  let written: WrittenDatabase | undefined;
  let stopListening = () => {};
  const createDatabase = async (path: string) => {
    // This restore has the lock of the directory now.
    stopListening = cleanUpOnSignal(() =>
      rmSync(join(layout.root, restoreDirectoryName), { recursive: true, force: true }),
    );
    written = await writeDatabase(source, plan, path);
    source.endProgress();
    // The cluster has compacted the changes on the way, and their history could exceed its quota.
    if (bump > 0 && (await stat(path)).size > Math.max(compactBytesMin, plan.snapshot.bytes)) {
      await new Progress(program.stderr, 'compacting').during(compactDatabase(source, path));
    }
    await record();
  };
  const deps = { ...source, logger: silentLogger, metrics: noMetrics, sha256 };
  const onNewerData = (text: string) => source.note(`Warning: ${text}`);
  const options = { createDatabase, layout, member, bumpRevision: bump, onNewerData };
  await restoreSnapshot(deps, options).finally(() => stopListening());
  return written as WrittenDatabase;
}

function report(invocation: Invocation, moment: Moment, { plan, bump, changes }: Restored): string {
  const { period, revision, snapshot } = plan;
  const other = otherSnapshotOf(plan);
  const usersOrigin = other === undefined ? 'that time' : `the snapshot of ${localTime(other.timeMs)}`;
  const lines = [
    `Restored ${planText(plan, moment)} to ${invocation.flags.text('data-dir')}.`,
    `It has the snapshot of ${localTime(snapshot.timeMs)}, with the users and roles of ${usersOrigin}, and ${changes} later changes.`,
  ];
  if (bump > 0) lines.push(`The revision is raised by ${bump} and compacted, so that clients read everything again.`);
  if (bump > bumpStep && !invocation.flags.isSet('bump-revision')) {
    lines.push(
      'This is above an earlier restore. A member of that cluster needs the flags that its first restore has printed.',
    );
  }
  if (hasPeers(invocation)) {
    const users = other === undefined ? '' : ` --users-from=${baseNameOf(other)}`;
    const start = `--timeline=${period.timeline.id} --snapshot=${baseNameOf(snapshot)}${users}`;
    lines.push(`Restore the other members with: ${start} --revision=${revision} --bump-revision=${bump}`);
  }
  return `${lines.join('\n')}\n`;
}
