import { formatTime } from '@quorate/text-formats';
import { type Confirmation, counted, type Finding, type Result, step } from '../finding.ts';
import { metricsOf } from '../observations.ts';
import type { Context } from './context.ts';

/** An older healing is only a note, so that one power cut does not leave a cluster with a warning for ever. */
const recentHealingMs = 24 * 3_600_000;

const timeText = (timeMs: number): string => formatTime(1000 * Math.floor(timeMs / 1000));

/**
 * Reports what the scrubbers have found, the members that have healed their files, and a single member's incomplete
 * log.
 */
export function checkDamage({ view, observations }: Context): Result[] {
  const members = view.responders.flatMap(({ now }) => {
    const damage = metricsOf(now)?.damage;
    return damage === undefined ? [] : [{ ...damage, id: now.id, name: view.nameOf(now.id) }];
  });
  const findings = members.flatMap((member): Finding[] => {
    const {
      id,
      name,
      findings,
      healedMs,
      incompleteLogMs = 0,
      damagedPages = 0,
      mendedPages = 0,
      salvagedMs = 0,
      replacedMs = 0,
    } = member;
    if (damagedPages > 0) return [damagedPagesFinding(id, name, damagedPages, view.voters.length === 1)];
    if (salvagedMs > 0 && observations.nowMs - salvagedMs < recentHealingMs)
      return [salvageFinding(id, name, salvagedMs)];
    // In a cluster, other members have the entries.
    const mayLackWrites = incompleteLogMs > 0 && view.voters.length === 1;
    const incomplete = `${name} has found the last write to its log incomplete at ${timeText(incompleteLogMs)}.`;
    const found = `The scrubber of ${name} has found ${counted(findings, 'damaged place')} on its disk.`;
    const healed = `${name} has healed damaged files at ${timeText(healedMs)}.`;
    const isReplaced = replacedMs > 0 && observations.nowMs - replacedMs < recentHealingMs;
    const facts = [
      ...(findings > 0 ? [found] : []),
      ...(mendedPages > 0 ? [`${name} has written ${counted(mendedPages, 'damaged page')} again.`] : []),
      ...(healedMs > 0 ? [healed] : []),
      ...(isReplaced ? [`${name} has replaced its files by the data of the cluster at ${timeText(replacedMs)}.`] : []),
      ...(mayLackWrites ? [incomplete] : []),
    ];
    if (facts.length === 0) return [];
    const isRecent =
      findings > 0 || mendedPages > 0 || (healedMs > 0 && observations.nowMs - healedMs < recentHealingMs);
    const steps = [
      step(
        findings > 0 || healedMs > 0 || mendedPages > 0 || isReplaced
          ? 'Unless a power cut explains the damage, replace the disk. The log of the member has the details.'
          : 'A power cut or a full disk before that time explains this, and loses no write. Otherwise check the last writes.',
      ),
      ...(healedMs > 0
        ? [step('Then delete the files with ".broken" in their names from member/snap and the log directory.')]
        : []),
    ];
    const loss = mayLackWrites
      ? 'If the disk has lost synced data, the last writes before that time are lost.'
      : 'No write is lost.';
    const summary = `${facts.join(' ')} ${loss}`;
    return [{ code: 'disk-damaged', severity: isRecent ? 'warning' : 'note', summary, members: [id], steps }];
  });
  const clean = members.filter(
    ({ scrubbedMs, findings, damagedPages }) => scrubbedMs > 0 && findings === 0 && !damagedPages,
  );
  const passes = clean.map(({ name, scrubbedMs }) => `${name} at ${timeText(scrubbedMs)}`);
  const confirmation: Confirmation = {
    subject: 'scrub',
    summary: `The last pass of the scrubber has found no damage: ${passes.join(', ')}.`,
    members: clean.map(({ id }) => id),
  };
  return clean.length === 0 ? findings : [...findings, confirmation];
}

function salvageFinding(id: bigint, name: string, timeMs: number): Finding {
  const summary = `${name} has salvaged damaged files at ${timeText(timeMs)}, and has compacted its history.`;
  const steps = [
    step('Read member/salvage-*.jsonl in its data directory, which lists any losses.'),
    step('Unless a power cut explains the damage, replace the disk.'),
  ];
  return { code: 'disk-damaged', severity: 'warning', summary, members: [id], steps };
}

function damagedPagesFinding(id: bigint, name: string, pages: number, isAlone: boolean): Finding {
  const summary = `${name} has ${counted(pages, 'damaged page')} that it cannot repair. It serves the other pages, but it cannot start again or save a snapshot.`;
  const recover = `stop ${name}, and run \`quorate recover\` with its usual flags`;
  const steps = isAlone
    ? [
        step('The log of the member names the keys whose values are in these pages.'),
        step(`If you need these values, ${recover}, or restore a backup.`),
        step('Otherwise put or delete these keys, and then compact at the current revision. That removes the pages.'),
      ]
    : [step(`When the other members work, ${recover}. It gets the data from them.`)];
  steps.push(step('Unless a power cut explains the damage, replace the disk.'));
  return { code: 'disk-damaged', severity: 'critical', summary, members: [id], steps };
}
