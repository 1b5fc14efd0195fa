import { humanBytes } from '@quorate/base';
import { listed, printable, shownName } from '@quorate/text-formats';
import type { ClusterView } from './cluster-view.ts';
import type { Diagnosis } from './diagnose.ts';
import { counted, type Finding, groupsOf } from './finding.ts';
import type { Prefixes, PrefixSize } from './observations.ts';
import { programsSentence, programText, quorateReleaseOf } from './programs.ts';

const spaceCodes: readonly Finding['code'][] = ['alarm-nospace', 'quota-near'];

/** Returns the report for a terminal. */
export function reportLines(diagnosis: Diagnosis): string[] {
  const { findings, confirmed, skipped, prefixes, view } = diagnosis;
  const skippedLines = groupsOf(skipped, ({ reason }) => reason).map(
    (group) => `Skipped ${listed(group.map(({ check }) => check))}: ${group[0].reason}`,
  );
  // The prefixes would distract from other problems.
  const showsPrefixes = diagnosis.status === 'healthy' || findings.some(({ code }) => spaceCodes.includes(code));
  const sections = [
    [[verdictText(diagnosis), ...clusterSentences(view)].join(' '), ...programLines(view)],
    ...findings.map(findingLines),
    confirmed.map(({ summary }) => summary),
    prefixes !== undefined && showsPrefixes ? prefixLines(prefixes) : [],
    skippedLines,
  ];
  const lines = sections.flatMap((section) => (section.length === 0 ? [] : ['', ...section])).slice(1);
  // Members and certificates supply parts of the text, which must not start lines of their own.
  return lines.map(printable);
}

function verdictText({ status, findings, skipped, view }: Diagnosis): string {
  const isComplete = skipped.length === 0 && view.members.every(({ presence }) => presence === 'responds');
  if (status === 'healthy') return isComplete ? 'Healthy.' : 'No problem found, but not everything was checked.';
  const count = (severity: string): number => findings.filter((finding) => finding.severity === severity).length;
  const counts = [counted(count('critical'), 'critical finding'), counted(count('warning'), 'warning')];
  return `${counts.filter((text) => !text.startsWith('0')).join(', ')}.`;
}

function clusterSentences(view: ClusterView): string[] {
  const { responders, members, leader } = view;
  const [newest] = responders;
  if (newest === undefined) return [];
  const examined =
    members.length === 0
      ? counted(responders.length, 'member')
      : `${members.filter(({ presence }) => presence === 'responds').length} of ${counted(members.length, 'member')}`;
  const leadership = leader === undefined ? '' : `, leader ${view.nameOf(leader.now.id)}`;
  return [`Examined ${examined}${leadership}, revision ${newest.now.revision}, ${humanBytes(newest.now.bytes)}.`];
}

/** The line is left out for a cluster of etcd alone, whose status shows the releases. */
function programLines(view: ClusterView): string[] {
  if (!view.responders.some(quorateReleaseOf)) return [];
  const members = view.responders.map((one) => ({
    name: view.nameOf(one.now.id),
    program: programText(one) ?? 'an unknown program',
  }));
  return [programsSentence(members)];
}

function findingLines({ severity, code, summary, steps }: Finding): string[] {
  const stepLines = steps.flatMap(({ text, details = [], commands }, i) => [
    `  ${steps.length > 1 ? `${i + 1}. ` : ''}${text}`,
    ...details.map((detail) => `     - ${detail}`),
    ...commands.map((command) => `       ${command}`),
  ]);
  return [`${severity.toUpperCase()} ${code}: ${summary}`, ...stepLines];
}

function prefixLines({ largest, isPartial }: Prefixes): string[] {
  if (largest.length === 0) return [];
  const linesOf = ({ prefix, isNumbered, bytes, keys, isEstimate, children }: PrefixSize, indent = ''): string[] => {
    const size = `${isEstimate ? '~' : ''}${humanBytes(bytes)}`;
    const line = `${size.padStart(9)} ${counted(keys, 'key').padStart(13)}  ${indent}${shownName(prefix) || '(other keys)'}${isNumbered ? '…' : ''}`;
    return [line, ...children.flatMap((child) => linesOf(child, '  '))];
  };
  const remarks = [
    'without history',
    ...(largest.some(({ isEstimate }) => isEstimate) ? ['~ is estimated from the first keys'] : []),
    ...(isPartial ? ['partial, so a prefix may be missing'] : []),
  ];
  return [`Largest prefixes (${remarks.join('; ')}):`, ...largest.flatMap((size) => linesOf(size))];
}
