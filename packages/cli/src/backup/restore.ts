import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { baseNameOf, historyOfTimeline, type Moment, type Plan } from '@quorate/backup/parts';
import { noMetrics, silentLogger } from '@quorate/base';
import { sha256 } from '@quorate/base/node';
import { restoreDirectoryName } from '@quorate/storage';
import { restoreSnapshot } from 'quorate/parts';
import { cleanUpOnSignal } from '../clean-up-on-signal.ts';
import { badArguments } from '../command-line/arguments.ts';
import type { Invocation } from '../command-line/command.ts';
import { localTime } from '../local-time.ts';
import { hasPeers, layoutOfFlags, newMemberOf, revisionNotes } from '../utl/new-member-flags.ts';
import { type ChosenRestore, chooseRestore, type WrittenRestore } from './choose-restore.ts';
import { commandWithoutMoment, flagsOfMoment } from './print-choices.ts';
import { planText, type Source, wantsJson, withSource } from './source.ts';

/** Creates a data directory as of a moment. */
export function restore(invocation: Invocation): Promise<void> {
  const { flags, program } = invocation;
  const isJson = wantsJson(flags);
  if (flags.text('data-dir') === '') throw badArguments('--data-dir is empty');
  return withSource(invocation, async (source) => {
    const chosen = await chooseRestore(source, flags, { command: commandWithoutMoment(invocation) });
    const written = await writeDirectory(invocation, source, chosen);
    const { plan, bump, changes, users } = written;
    const { period, revision, snapshot } = plan;
    const ofUsers = { usersFrom: users.snapshot.name, usersConfirmed: users.isConfirmed };
    const result = { timeline: period.timeline.id, revision, bump, changes, snapshot: snapshot.name, ...ofUsers };
    program.stdout.write(isJson ? `${JSON.stringify(result)}\n` : report(invocation, chosen.moment, written));
  });
}

/** `--bump-revision=0` keeps the history. */
const compacts = (flags: Invocation['flags'], { isReplaced, bump }: WrittenRestore): boolean =>
  flags.isOn('mark-compacted') || (isReplaced && bump > 0);

/** Returns the snapshot of the users, unless the restore starts from that snapshot. */
const otherSnapshotOf = ({ snapshot, usersFrom }: Plan) => (usersFrom?.name === snapshot.name ? undefined : usersFrom);

async function writeDirectory({ flags }: Invocation, source: Source, chosen: ChosenRestore): Promise<WrittenRestore> {
  const memberOf = (origin: string) => newMemberOf(flags, source.clock, silentLogger, hasPeers(flags) ? origin : '');
  // Wrong flags must fail before the download.
  const planned = { member: await memberOf(''), bumpRevision: chosen.bump };
  const layout = layoutOfFlags(flags);
  let written: WrittenRestore | undefined;
  let stopListening = () => {};
  const createDatabase = async (path: string) => {
    // This restore has the lock of the directory now.
    stopListening = cleanUpOnSignal(() =>
      rmSync(join(layout.root, restoreDirectoryName), { recursive: true, force: true }),
    );
    written = await chosen.write(path);
  };
  const settleCluster = async () => {
    const { plan, bump } = written as WrittenRestore;
    const other = otherSnapshotOf(plan);
    // Members that were restored to different moments get different cluster ids, and so reject each other.
    const marksCompacted = compacts(flags, written as WrittenRestore);
    const origin = [plan.snapshot.name, plan.revision, bump, other?.name, marksCompacted ? 'compacted' : undefined];
    const member = await memberOf(` ${origin.filter((word) => word !== undefined).join(' ')}`);
    const { clusterId, instance } = historyOfTimeline(plan.period.timeline);
    return { member, bumpRevision: bump, marksCompacted, from: { clusterId, instance } };
  };
  const deps = { ...source, logger: silentLogger, metrics: noMetrics, sha256 };
  const onNewerData = (text: string) => source.note(`Warning: ${text}`);
  await restoreSnapshot(deps, { ...planned, createDatabase, settleCluster, layout, onNewerData }).finally(() =>
    stopListening(),
  );
  return written as WrittenRestore;
}

function report({ flags }: Invocation, moment: Moment, written: WrittenRestore): string {
  const { plan, users, bump, changes } = written;
  const { period, revision, snapshot } = plan;
  const other = otherSnapshotOf(plan);
  const usersOrigin = other === undefined ? 'that time' : `the snapshot of ${localTime(other.timeMs)}`;
  const lines = [
    `Restored ${planText(plan, moment)} to ${flags.text('data-dir')}.`,
    `It has the snapshot of ${localTime(snapshot.timeMs)}, with the users and roles of ${usersOrigin}, and ${changes} later changes.`,
  ];
  const marksCompacted = compacts(flags, written);
  if (bump > 0) lines.push(...revisionNotes(revision + bump, marksCompacted, '--mark-compacted'));
  if (hasPeers(flags)) {
    const names = { snapshot: baseNameOf(snapshot), usersFrom: baseNameOf(users.snapshot) };
    const same = flagsOfMoment({ timeline: period.timeline.id, ...names, revision });
    lines.push(
      `Restore the other members with: ${same} --bump-revision=${bump}${marksCompacted ? ' --mark-compacted' : ''}`,
    );
  }
  return `${lines.join('\n')}\n`;
}
