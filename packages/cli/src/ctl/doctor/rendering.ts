import { type Diagnosis, type PrefixSize, programText, reportLines, statusOf } from '@quorate/doctor';
import { textField } from '@quorate/transfer';
import { jsonLine, type Rendering } from '../../command-line/output.ts';

export function reportRendering(diagnosis: Diagnosis): Rendering {
  return {
    simple: (out) => {
      for (const line of reportLines(diagnosis)) out.line(line);
    },
    json: () => jsonLine(reportObject(diagnosis)),
  };
}

/** Ids are hexadecimal strings, as commands take them. A JSON number would lose digits. */
function reportObject({ status, view, findings, confirmed, skipped, prefixes }: Diagnosis): object {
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
      program: programText(responder),
      isLeader,
      ...log,
      bytes,
      bytesInUse,
      quotaBytes: now.quotaBytes || undefined,
    };
  });
  return {
    status,
    clusterId: view.history.clusterId,
    instance: view.history.instance,
    findings: findings.map(({ code, severity, summary, members: ids, recoverFrom, steps }) => ({
      code,
      severity,
      summary,
      members: ids.map(hex),
      recoverFrom: hex(recoverFrom),
      steps,
    })),
    confirmed: confirmed.map((one) => ({ ...one, members: one.members.map(hex) })),
    skipped,
    members,
    prefixes: prefixes && { ...prefixes, largest: prefixes.largest.map(sizeObject) },
  };
}
