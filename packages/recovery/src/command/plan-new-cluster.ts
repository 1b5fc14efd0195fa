import { listed, shellWord } from '@quorate/text-formats';
import { keepFlag } from '../directory/advice.ts';
import { bootstrapTerm } from '../directory/inspect-directory.ts';
import { revisionOf } from '../directory/read-contents.ts';
import { noChecksumsText } from '../directory/salvage-files.ts';
import { chooseRevision, jumpText } from '../restore/choose-revision.ts';
import {
  areMajority,
  type Copy,
  type Findings,
  hasInstanceId,
  historyOfSaved,
  isAlive,
  isAt,
  nameAt,
  nameOfMember,
  newestOf,
  type OtherMember,
  ownerOf,
  type RunningMember,
  urlsOf,
  withData,
} from './findings.ts';
import { askForSource, newerBackupLines, readBackup } from './plan-backup.ts';
import { planBeginning, sourceOf } from './plan-beginning.ts';
import { planSalvage } from './plan-salvage.ts';
import { askForChoice, backupText, needless, type Plan, refused, startText, type Verdict } from './verdict.ts';

const cutLogText = 'The last write to the log was incomplete. It is lost if the disk has damaged it after its sync.';

/** Plans to continue with the files of a directory, as much of them as is usable. */
export function planContinuation(findings: Findings, copy: Copy): Verdict {
  const { own, choice, others, ownUrls, advertisedUrls } = findings;
  const { state, contents, layout } = copy;
  if (state.kind === 'incomplete' && copy !== own) return askForChoice(findings, `${layout.root} is incomplete.`);
  const related = withData(others).filter(({ objection }) => objection === undefined);
  const self = ownerOf(copy);
  const isRemoved = self === undefined && contents.members.length > 0;
  const isIntact = contents.damage === undefined && contents.last !== undefined && !isRemoved;
  const isMoved = self !== undefined && !isAt(self, ownUrls);
  const members = contents.members.length > 0 ? contents.members : (newestOf(related)?.members ?? []);
  // A log that lacks acknowledged entries could elect a leader that lacks them too.
  const isComplete = isIntact && !contents.mayLackEntries && contents.record?.successor === undefined;
  const mayVote = copy === own && !findings.wantsSalvage && isComplete && !isMoved;
  // Other members have the write that is cut off this log. A single member would use its revision again.
  const losesCutWrite = own.healable !== undefined && contents.isLogCut === true && members.length === 1;
  const { backupName, saved } = findings;
  // Only other members can show that these files have all writes. Without them, the backup may show the opposite.
  const needsBackup = backupName !== undefined && related.length === 0 && saved?.comparison?.kind !== 'member';
  if (
    mayVote &&
    !losesCutWrite &&
    !needsBackup &&
    (isAlive(related) || areMajority(members, [...urlsOf(related), ...ownUrls]))
  ) {
    if (state.kind === 'damaged' || state.kind === 'incomplete') {
      const work = { kind: 'continue', rebuilds: false, forces: false } as const;
      const losses = related.length === 0 ? [] : ['If the running members have the wrong data, stop them first.'];
      return { kind: 'plan', summary: 'let this member use its files again', losses, next: startText, work };
    }
    // An operator who chooses these files may know that members without an instance id have another history.
    if (choice === undefined || related.every(hasInstanceId))
      return needless('The files are usable, and this member completes a majority.');
  }
  const rebuilds = copy !== own && contents.damage?.place === 'database' && contents.hasWholeLog && !isRemoved;
  // Without a log, an intact database is all that there is.
  const hasLoneDatabase = contents.database !== undefined && state.kind === 'damaged' && !state.hasLog;
  const salvages = findings.wantsSalvage || (contents.damage?.kind === 'unusable' && !rebuilds && !hasLoneDatabase);
  const obstacle = findObstacle(
    findings,
    salvages || (backupName !== undefined && saved?.moment.revision !== 1)
      ? { ...copy, contents: { ...contents, hasWrites: true } }
      : copy,
    related,
  );
  if (obstacle !== undefined) return refused(obstacle);
  const serving = findServingCluster(findings);
  if (serving !== undefined) return serving;
  if (salvages) return planSalvagedCluster(findings, copy);
  if (backupName !== undefined) {
    if (saved?.comparison === undefined) return readBackup(copy);
    if (saved.comparison.kind === 'doubt') {
      const doubt = `Nothing proves that the backup has all writes of ${layout.root}, or the reverse: the backup ${saved.comparison.reason}.`;
      return askForSource(findings, copy, saved.moment, doubt);
    }
    if (saved.comparison.kind === 'backup') return planBackupRestore(findings, copy);
  }
  if (!isIntact && !rebuilds) {
    if (contents.database !== undefined && contents.damage?.place !== 'database') return planRestore(findings, copy);
    return refused(`The database in ${layout.root} is lost, and the log cannot rebuild it. ${backupText}`);
  }
  const source = copy === own && !rebuilds ? undefined : layout;
  // Only the own, complete files of a member that has no other members certainly have all writes.
  const isAlone = copy === own && members.length <= 1 && others.every(({ url }) => self?.peerUrls.includes(url));
  const hasAllWrites =
    isAlone &&
    !contents.mayLackEntries &&
    contents.isLogCut !== true &&
    highestRevision(findings) <= (revisionOf(contents) ?? 0);
  const revision = newRevision(findings, revisionOf(contents) ?? 0);
  const { beginning, lines } = planBeginning(findings, sourceOf(copy));
  const work = {
    kind: 'continue',
    source,
    rebuilds,
    forces: true,
    beginning,
    ...(isMoved && { peerUrls: advertisedUrls }),
    ...(!hasAllWrites && { revision }),
  } as const;
  const files = rebuilds ? `a database that is rebuilt from the log in ${layout.wal}` : `the data in ${layout.root}`;
  const losses = [
    ...(saved === undefined
      ? []
      : [`The backup ends at revision ${saved.moment.revision}, and these files have all its writes.`]),
    ...(contents.mayLackEntries ? ['This log may lack writes that the member has acknowledged.'] : []),
    ...(copy !== own && own.contents.hasWrites ? [`Writes that only ${own.layout.root} has are lost.`] : []),
    ...(contents.isLogCut ? [cutLogText] : []),
    ...(hasAllWrites ? [] : [jumpText(revision, beginning.marksCompacted === true)]),
    ...(isMoved ? [`The member ${nameOfMember(self)} moves from ${self.peerUrls} to ${advertisedUrls}.`] : []),
    ...lines,
  ];
  return asOnlyMember(findings, copy, {
    summary: `continue with ${files}`,
    losses,
    work,
    space: source && copy.sizes,
  });
}

/** Returns why these files must not become a cluster of their own. The operator's choice overrides a doubt. */
function findObstacle(findings: Findings, copy: Copy, related: readonly RunningMember[]): string | undefined {
  const { others, choice } = findings;
  const { contents, layout } = copy;
  const living = isAlive(related) ? newestOf(related) : undefined;
  if (living !== undefined)
    return `The cluster of that directory runs with a majority. Add ${keepFlag(living.url)} to join it. To continue with the directory instead, stop all members first.`;
  const hasLed = (contents.last?.term ?? contents.database?.appliedTerm ?? 0) > bootstrapTerm;
  if (!contents.hasWrites && !(hasLed && choice !== undefined))
    return `${layout.root} has no keys, so the cluster would be empty. Check the flags and the mounts. ${backupText}`;
  if (choice !== undefined) return undefined;
  const anyway = `To continue with this member anyway, add ${keepFlag(layout.root)}.`;
  const unclear = others.find(({ kind }) => kind === 'unclear');
  if (unclear !== undefined)
    return `${nameAt(findings, unclear.url)} may still run: it accepts connections at ${unclear.url}. Wait for it, stop it, or correct the peer certificates. ${anyway}`;
  const silent = related.find(({ last, revision }) => last === undefined && revision === undefined);
  if (silent !== undefined)
    return `${nameAt(findings, silent.url)} does not tell how new its data is. Stop it, and compare the line "log" of --dry-run on both machines. ${anyway}`;
  const damaged = others.find((one) => one.kind === 'waiting' && one.hasDamagedFiles === true);
  if (damaged !== undefined && findings.wantsSalvage !== true)
    return `${nameAt(findings, damaged.url)} has damaged files, which may have newer data. To use them too, stop that member, copy its directory to this machine, and add --combine=DIRECTORY. ${anyway}`;
  const newer = related.find((other) => isNewer(other, copy));
  return (
    newer && `${nameAt(findings, newer.url)} has newer data. Stop that member, and run this command there. ${anyway}`
  );
}

/** Logs compare as in an election. etcd tells only its revision. */
function isNewer({ last, revision }: RunningMember, { contents }: Copy): boolean {
  if (last === undefined || contents.last === undefined) return (revision ?? 0) > (revisionOf(contents) ?? 0);
  return (last.term - contents.last.term || last.index - contents.last.index) > 0;
}

const highestRevision = ({ own, compared, others, earlierRevision }: Findings): number =>
  Math.max(
    earlierRevision,
    ...[own, ...compared].flatMap(({ contents }) => [revisionOf(contents) ?? 0, contents.instance.revision ?? 0]),
    ...withData(others).map(({ revision }) => revision ?? 0),
  );

const newRevision = (findings: Findings, sourceRevision: number): number =>
  chooseRevision(findings.wallMs, Math.max(highestRevision(findings), sourceRevision));

/** Plans a new cluster with only the database of a copy. */
export function planRestore(findings: Findings, copy: Copy): Verdict {
  const { layout, contents } = copy;
  const { damage, database } = contents;
  const serving = findServingCluster(findings);
  if (serving !== undefined) return serving;
  if (findings.choice?.kind === 'snapshot' && findings.wantsSalvage) return planSalvagedCluster(findings, copy);
  if (findings.choice?.kind === 'snapshot' && damage !== undefined)
    return refused(
      `The snapshot is damaged, incomplete or compressed: ${damage.text}. Use another copy of it. To continue with what is intact in this file, which may lack keys and users or have wrong values, add --salvage.`,
    );
  if (database === undefined)
    return refused(`${layout.database} is no usable database: ${damage?.text ?? 'it is empty'}`);
  const revision = newRevision(findings, Math.max(database.revision, database.compactRevision ?? 0));
  const { beginning, lines } = planBeginning(findings, sourceOf(copy));
  const { choice } = findings;
  const losses = [
    ...(choice?.kind === 'snapshot' && choice.lacksChecksum === true
      ? ['The file has no checksum, so it may be incomplete, or have damaged values.']
      : []),
    `Writes after revision ${database.revision} are lost.`,
    ...(damage?.place === 'log' ? ['If the log is only elsewhere, correct --wal-dir or its mount instead.'] : []),
    ...(damage !== undefined && database.hasChecksums === false ? [noChecksumsText] : []),
    jumpText(revision, beginning.marksCompacted === true),
    ...lines,
  ];
  const summary = `start a new cluster with the keys in ${layout.database}`;
  const work = { kind: 'restore', source: layout, revisionBump: revision - database.revision, beginning } as const;
  return asOnlyMember(findings, copy, { summary, losses, work, space: { ...copy.sizes, logBytes: 0 } });
}

/** Plans a new cluster with a moment of the backup. `continued` is the copy whose writes that moment provably has. */
export function planBackupRestore(findings: Findings, continued: Copy | undefined): Verdict {
  const { saved, backupName, own } = findings;
  const serving = findServingCluster(findings);
  if (serving !== undefined) return serving;
  if (saved === undefined) return readBackup(undefined);
  const { moment, copy } = saved;
  const { database, damage } = copy.contents;
  if (database === undefined || damage !== undefined)
    return refused(`The backup gives no usable database: ${damage?.text ?? 'it is empty'}`);
  const revision = newRevision(findings, moment.revision);
  const { beginning, lines } = planBeginning(findings, sourceOf(copy, historyOfSaved(saved)));
  const ownRevision = revisionOf(own.contents) ?? 0;
  const losses = [
    ...(continued === undefined ? [] : newerBackupLines(continued, saved)),
    `Writes after revision ${moment.revision} are lost.`,
    ...(continued !== own && own.contents.hasWrites
      ? [`Writes that only ${own.layout.root} has are lost. That directory is at revision ${ownRevision}.`]
      : []),
    'Leases get their full TTL again, and a lease without keys may be lost.',
    jumpText(revision, beginning.marksCompacted === true),
    ...lines,
  ];
  const summary = `restore revision ${moment.revision} of the backup in ${backupName}`;
  const work = { kind: 'restore', source: copy.layout, revisionBump: revision - database.revision, beginning } as const;
  return asOnlyMember(findings, copy, { summary, losses, work, space: copy.sizes });
}

/** The new cluster would serve beside the running cluster, and clients would write to both. */
export function findServingCluster(findings: Findings): Verdict | undefined {
  const serving = withData(findings.others).filter(({ hasMajority }) => hasMajority);
  if (serving[0] === undefined) return undefined;
  const names = listed(serving.map(({ url }) => nameAt(findings, url)));
  return refused(
    `A cluster runs with a majority, so this plan would make a second cluster. Stop ${names} first. To join that cluster instead, use ${keepFlag(serving[0].url)}.`,
  );
}

/** Plans a new cluster with what is intact in a copy, in the member's directory or in another one. */
export function planSalvagedCluster(findings: Findings, copy: Copy): Verdict {
  const { outputPath, name } = findings;
  const plan = planSalvage(findings, copy, highestRevision(findings));
  if ('kind' in plan) return plan;
  const { salvage, salvagedMoment: moment } = findings;
  if (outputPath === undefined && moment !== undefined && typeof salvage === 'object') {
    const { revision } = salvage.facts;
    const unused = revision < moment.revision ? `writes after revision ${revision}` : 'newer users and roles';
    if (revision < moment.revision || moment.hasNewerUsers)
      return askForSource(findings, copy, moment, `The salvage cannot use the backup's ${unused}.`);
  }
  const losses = [...plan.losses];
  if (outputPath === undefined) {
    const { beginning, lines } = planBeginning(findings, sourceOf(copy));
    const from = { ...beginning.from, ...plan.work.beginning?.from };
    const work = { ...plan.work, beginning: { ...beginning, from } };
    return asOnlyMember(findings, copy, { ...plan, work, losses: [...losses, ...lines] });
  }
  const summary = `write ${outputPath}, on which the member ${name} can ${plan.summary}`;
  const next = `Start Quorate, or an etcd that is not older than the data, with --data-dir=${shellWord(outputPath)}, and without --wal-dir.`;
  if (copy.contents.members.length > 1 || findings.names.size > 1)
    losses.push(
      'The new directory is a second cluster. Before you start it, stop the other members or change its URLs.',
    );
  return { ...plan, kind: 'plan', summary, losses, next, leavesFiles: true };
}

/** Completes a plan after which this member is the only one. */
export function asOnlyMember(
  findings: Findings,
  copy: Copy,
  plan: Pick<Plan, 'summary' | 'losses' | 'work' | 'space'>,
): Plan {
  const { own, others, advertisedUrls } = findings;
  const about = (members: readonly OtherMember[], text: (names: string, has: string) => string): string[] => {
    // After a change of the address, the former URL still has the name of this member.
    const nameOrUrl = (url: string) => (nameAt(findings, url) === findings.name ? url : nameAt(findings, url));
    const names = [...new Set(members.map(({ url }) => nameOrUrl(url)))];
    return names.length === 0 ? [] : [text(listed(names), names.length === 1 ? 'has' : 'have')];
  };
  const running: readonly OtherMember[] = withData(others);
  const losses = [
    ...plan.losses,
    ...(copy === own || own.state.kind === 'empty' ? [] : [`The present files in ${own.layout.root} are set aside.`]),
    ...about(
      withData(others).filter((one) => one.objection !== undefined || one.last === undefined || isNewer(one, copy)),
      (names, has) => `Writes that only ${names} ${has} are lost.`,
    ),
    ...about(
      others.filter((one) => !running.includes(one)),
      (names, has) =>
        `Writes that only ${names} ${has} are lost. If that data still exists, or if you have just recovered a member there, start it instead.`,
    ),
    ...about(
      others.filter(({ kind }) => kind === 'unreachable' || kind === 'unclear'),
      (names) =>
        `${names} may only be cut off from this machine. Make sure that no member runs there, or two clusters will serve.`,
    ),
  ];
  if (others.length === 0) return { ...plan, kind: 'plan', losses, next: startText };
  const follow = `run "quorate recover ${keepFlag(advertisedUrls[0] as string)}" with its usual flags`;
  const next = `${startText} Then, on one other machine after the other, stop the member, ${follow}, and start it.`;
  return {
    ...plan,
    kind: 'plan',
    summary: `${plan.summary}, and make this member the only one of the cluster`,
    losses,
    next,
  };
}
