import { humanBytes } from '@quorate/base';
import { listed, printable } from '@quorate/text-formats';
import { textField } from '@quorate/transfer';
import { shownName } from '../../command-line/go-text.ts';
import { jsonLine, type Rendering } from '../../command-line/output.ts';
import type { ClusterView } from './cluster-view.ts';
import type { Diagnosis } from './diagnose.ts';
import { counted, type Finding, groupsOf } from './finding.ts';
import { type Prefixes, type PrefixSize, statusOf } from './observations.ts';

const spaceCodes: readonly Finding['code'][] = ['alarm-nospace', 'quota-near'];

export function reportRendering(diagnosis: Diagnosis): Rendering {
  return {
    simple: (out) => {
      // Members and certificates supply parts of the text, which must not start lines of their own.
      for (const line of reportLines(diagnosis)) out.line(printable(line));
    },
    json: () => jsonLine(reportObject(diagnosis)),
  };
}

function reportLines(diagnosis: Diagnosis): string[] {
  const { findings, skipped, prefixes, view } = diagnosis;
  const skippedLines = groupsOf(skipped, ({ reason }) => reason).map(
    (group) => `Skipped ${listed(group.map(({ check }) => check))}: ${group[0].reason}`,
  );
  // The prefixes would distract from other problems.
  const showsPrefixes = diagnosis.status === 'healthy' || findings.some(({ code }) => spaceCodes.includes(code));
  const sections = [
    [[verdictText(diagnosis), ...clusterSentences(view)].join(' ')],
    ...findings.map(findingLines),
    prefixes !== undefined && showsPrefixes ? prefixLines(prefixes) : [],
    skippedLines,
  ];
  return sections.flatMap((lines) => (lines.length === 0 ? [] : ['', ...lines])).slice(1);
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

/** Ids are hexadecimal strings, as commands take them. A JSON number would lose digits. */
function reportObject({ status, view, findings, skipped, prefixes }: Diagnosis): object {
  const hex = (id: bigint | undefined): string | undefined => id?.toString(16);
  const sizeObject = ({ prefix, children, ...rest }: PrefixSize): object => ({
    ...textField('prefix', prefix),
    ...rest,
    children: children.map(sizeObject),
  });
  const unlisted = view.responders
    .filter(({ now }) => !view.members.some(({ id }) => id === now.id))
    .map(({ now: { id, isLearner } }) => ({ id, isLearner, name: '', presence: 'responds' }));
  const members = [...view.members, ...unlisted].map(({ id, name, isLearner, presence }) => {
    const responder = view.responderOf(id);
    const known = { id: hex(id), name, isLearner, presence };
    if (responder === undefined) return known;
    const { now, endpoint } = responder;
    const { version, isLeader, committedIndex, appliedIndex, revision, bytes, bytesInUse } = now;
    const log = { term: statusOf(now)?.term, committedIndex, appliedIndex, revision };
    return {
      ...known,
      endpoint,
      version,
      isLeader,
      ...log,
      bytes,
      bytesInUse,
      quotaBytes: now.quotaBytes || undefined,
    };
  });
  return {
    status,
    clusterId: hex(view.clusterId),
    instance: view.instance,
    findings: findings.map(({ code, severity, summary, members: ids, recoverFrom, steps }) => ({
      code,
      severity,
      summary,
      members: ids.map(hex),
      recoverFrom: hex(recoverFrom),
      steps,
    })),
    skipped,
    members,
    prefixes: prefixes && { ...prefixes, largest: prefixes.largest.map(sizeObject) },
  };
}
