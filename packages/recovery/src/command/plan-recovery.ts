import { keepFlag } from '../directory/advice.ts';
import type { Progress } from '../directory/recovery-file.ts';
import { planRepair } from '../plan/plan-repair.ts';
import {
  chosenCopy,
  damageOf,
  type Findings,
  isAlive,
  isDescribed,
  isSameCluster,
  nameOfMember,
  ownerOf,
  type RunningMember,
  repairFindingsOf,
  withData,
} from './findings.ts';
import { askForBackupText } from './plan-backup.ts';
import {
  asOnlyMember,
  findServingCluster,
  planBackupRestore,
  planContinuation,
  planRestore,
  planSalvagedCluster,
} from './plan-new-cluster.ts';
import { planRejoin } from './plan-rejoin.ts';
import { askForChoice, backupText, refused, startText, type Verdict } from './verdict.ts';

/** Chooses the one recovery that the findings justify. Where they allow several, the operator must choose. */
export function planRecovery(findings: Findings): Verdict {
  const verdict = withBackupAdvice(findings, chooseRecovery(findings));
  if (findings.own.healable === undefined) return verdict;
  const { space, ambiguousPages = [] } = findings.own.healable;
  const doubts = ambiguousPages.map(ambiguousBitText);
  if (verdict.kind === 'needless') {
    const summary = `heal the files from what is intact in them${doubts.length > 0 ? '' : ', as a start of Quorate does by itself'}`;
    const work = { kind: 'continue', rebuilds: false, forces: false } as const;
    return { kind: 'plan', summary, losses: doubts, next: startText, work, space, heals: true, leavesFiles: true };
  }
  if (verdict.kind !== 'plan' || verdict.work.kind !== 'continue' || verdict.work.source !== undefined) return verdict;
  return {
    ...verdict,
    summary: `heal the files, ${verdict.summary}`,
    losses: [...doubts, ...verdict.losses],
    space,
    heals: true,
  };
}

/** Points to the backup wherever it may have writes that the verdict leaves out. */
function withBackupAdvice({ backupName, isWithoutBackup, saved, choice }: Findings, verdict: Verdict): Verdict {
  if (verdict.kind === 'needless' && backupName !== undefined && saved === undefined) {
    const restore = `The backup was not read. To restore it, stop all members, and add ${keepFlag(backupName)}.`;
    return { ...verdict, reason: `${verdict.reason} ${restore}` };
  }
  if (verdict.kind !== 'plan' || backupName !== undefined || isWithoutBackup === true) return verdict;
  const { work, progress } = verdict;
  const mayLose = work.kind === 'restore' || (work.kind === 'continue' && work.revision !== undefined);
  if (!mayLose || progress !== undefined || choice?.kind === 'snapshot') return verdict;
  return { ...verdict, losses: [...verdict.losses, askForBackupText], asksForBackup: true };
}

const ambiguousBitText = (page: number): string =>
  `The plan restores one flipped bit in page ${page}. The checksums of an earlier release cannot exclude that two other bits have flipped instead. That is unlikely, but the page would then have wrong data. To drop the page instead, add --salvage.`;

function chooseRecovery(findings: Findings): Verdict {
  const { own, choice, others, ownUrls } = findings;
  if (findings.outputPath !== undefined) return planSalvagedCluster(findings, chosenCopy(choice) ?? own);
  const twin = others.find(({ url }) => ownUrls.includes(url));
  if (twin !== undefined) return refused(`This member still runs at ${twin.url}. Stop it first.`);
  const progress = own.state.kind === 'incomplete' ? own.state.progress : undefined;
  if (progress !== undefined && (choice === undefined || choice.text === progress.keep))
    return resume(findings, progress);
  if (choice === undefined) return planWithoutChoice(findings);
  if (choice.kind === 'directory') return planContinuation(findings, choice.copy);
  if (choice.kind === 'snapshot') return planRestore(findings, choice.copy);
  if (choice.kind === 'backup') return planBackupRestore(findings, undefined);
  const named = withData(others).find(({ url }) => url === choice.url);
  if (named === undefined) return refused(`No member with data responds at ${choice.url}.`, true);
  const group = withData(others).filter((one) => isSameCluster(one, named));
  if (isAlive(group)) return planRejoin(findings, group);
  return refused(`The cluster at ${choice.url} has no majority. Recover its newest member first, and start it.`);
}

function planWithoutChoice(findings: Findings): Verdict {
  const { own, compared, others, name } = findings;
  const { state, contents, layout } = own;
  const running = withData(others);
  const related = running.filter(({ objection }) => objection === undefined);
  const owner = ownerOf(own);
  if (own.placedSnapshot !== undefined && !findings.replaces) return refused(own.placedSnapshot);
  if (compared.length > 0) return askForChoice(findings, 'Choose the copy whose keys you want to keep.');
  if (owner !== undefined && !isDescribed(findings, owner)) {
    const difference = `${layout.root} has the data of ${nameOfMember(owner)}, but the flags name the member ${name}.`;
    return askForChoice(findings, `${difference} Correct the flags, or choose what this member gets.`);
  }
  if (state.kind === 'incomplete' && (state.program === 'restore' || !isAlive(related)))
    return askForChoice(findings, 'The directory is incomplete, and this command cannot finish it.');
  const isDivided = related.some((one) => related.some((other) => !isSameCluster(one, other)));
  if (isDivided || (related.length < running.length && !isAlive(related)))
    return askForChoice(findings, 'There may be two histories, and only you know which one is right.');
  if (contents.record?.successor !== undefined && !isAlive(related))
    return askForChoice(
      findings,
      `The cluster at ${contents.record.successor.peerUrl} has replaced this member's cluster.`,
    );
  if (isAlive(related) && findings.wantsSalvage === true)
    return refused('The cluster has a majority, so it needs no salvage. Repeat the command without the flags for one.');
  if (findings.replaces && !isAlive(related))
    return refused('--replace needs a cluster with a majority, and none responds.');
  const isRemoved = owner === undefined && contents.members.length > 0;
  if (state.kind !== 'empty' && (damageOf(own) !== undefined || isRemoved || contents.mayLackEntries))
    return planForUnusable(findings, related);
  if (isAlive(related)) return planRejoin(findings, related);
  if (state.kind !== 'empty') return planContinuation(findings, own);
  // Another member may have newer data than the backup.
  const mayHaveData = others.some((one) => one.kind === 'unclear' || (one.kind === 'waiting' && one.hasDamagedFiles));
  if (findings.backupName !== undefined && running.length === 0 && !mayHaveData)
    return planBackupRestore(findings, undefined);
  return refused(
    `${layout.root} has no data, and no cluster with a majority responds. Check the flags and the mount of the directory. ` +
      `If another member has the data, recover that member first, and then add --keep=PEER-URL here. ${backupText}`,
  );
}

/** The member cannot start with its files. The operator has the same repairs as a start, with all permissions. */
function planForUnusable(findings: Findings, related: readonly RunningMember[]): Verdict {
  const { own, others, wantsSalvage = false } = findings;
  const cluster = isAlive(related) ? 'intact' : { reason: 'no cluster with a majority responds' };
  const plan = planRepair(
    { ...repairFindingsOf(own), hasOtherMembers: others.length > 0, cluster },
    { replaces: true, losses: 'any', leavesCluster: wantsSalvage },
  );
  if (plan.kind === 'replace') return planRejoin(findings, related, plan.space);
  if (plan.kind !== 'give-up') return planContinuation(findings, own);
  return refused(
    `This member cannot start with its files, and ${plan.reason}. Start or recover the other members first. ` +
      `Only if none has the data, add ${keepFlag(own.layout.root)} to use what is left here. ${backupText}`,
  );
}

function resume(findings: Findings, progress: Progress): Verdict {
  const { own, others, choice } = findings;
  const { work, keep, losses = [] } = progress;
  const summary = `finish the interrupted recovery${keep === undefined ? '' : ` with ${keepFlag(keep)}`}`;
  if (work.kind === 'rejoin' || (work.kind === 'continue' && !work.forces))
    return { kind: 'plan', summary, losses, next: startText, work, progress };
  // The operator chooses again, unless a repeated choice goes against the history of that cluster.
  const living = withData(others).find(
    ({ hasMajority, objection }) =>
      hasMajority && (choice === undefined || (choice.kind === 'directory' && objection === undefined)),
  );
  if (living !== undefined)
    return askForChoice(findings, `A recovery was interrupted, and the cluster at ${living.url} has a majority now.`);
  const serving = findServingCluster(findings);
  if (serving !== undefined) return serving;
  const copy = chosenCopy(choice) ?? own;
  const plan = asOnlyMember(findings, copy, { summary, losses, work });
  return { ...plan, losses: [...new Set(plan.losses)], progress };
}
