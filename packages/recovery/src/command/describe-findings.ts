import { memberIdText } from '@quorate/state-machine';
import { describeInstance } from '@quorate/storage';
import { counted } from '@quorate/text-formats';
import {
  type Copy,
  chosenCopy,
  damageOf,
  type Findings,
  isAlive,
  isSameCluster,
  nameAt,
  type OtherMember,
  withData,
} from './findings.ts';

type Row = readonly [name: string, value: string];

const rowLines = (rows: readonly Row[]): string[] => {
  const width = Math.max(...rows.map(([name]) => name.length));
  return rows.map(([name, value]) => `  ${name.padEnd(width)}  ${value}`);
};

/** Returns the lines that tell a person what the directories and the other members have. */
export function describeFindings(findings: Findings, nowMs: number): string[] {
  const { name, own, compared, choice, earlierCopies, others } = findings;
  const more = compared
    .concat(chosenCopy(choice) ?? [])
    .filter(
      ({ layout }, i, all) => layout !== own.layout && all.findIndex((one) => one.layout.root === layout.root) === i,
    );
  const asideRows = earlierCopies.map((path): Row => ['set aside', path]);
  const otherRows = others.map((one): Row => [nameAt(findings, one.url), describeOther(findings, one)]);
  const nobody = findings.outputPath === undefined ? 'No other member is known.' : 'No other member was asked.';
  return [
    `This member, ${name}, in ${own.layout.root}:`,
    ...rowLines([...copyRows(own, nowMs), ...asideRows]),
    ...more.flatMap((copy) => [`${copy.layout.root}:`, ...rowLines(copyRows(copy, nowMs))]),
    ...backupLines(findings),
    ...(others.length === 0 ? [nobody] : ['Other members:', ...rowLines(otherRows)]),
  ];
}

function backupLines({ backupName, saved }: Findings): string[] {
  if (saved === undefined) return [];
  const { moment, copy } = saved;
  const instance = moment.instanceId === undefined ? '' : `, instance ${moment.instanceId}`;
  const rows: Row[] = [
    ['moment', moment.text],
    ['data of', `cluster ${moment.clusterId}${instance}`],
    ['keys', `${copy.contents.database?.liveKeys ?? 0} at revision ${moment.revision}`],
  ];
  return [`The backup in ${backupName}:`, ...rowLines(rows)];
}

function stateText(copy: Copy): string {
  const { state } = copy;
  if (state.kind === 'incomplete') return `incomplete: ${state.error.message}`;
  const damage = damageOf(copy) ?? copy.healable;
  if (damage === undefined) return state.kind;
  return `damaged${damage.place === undefined ? '' : ` ${damage.place}`}: ${damage.text}`;
}

function copyRows(copy: Copy, nowMs: number): Row[] {
  const { ids, instance, members, database, newest, last } = copy.contents;
  const rows: Row[] = [['state', stateText(copy)]];
  if (ids !== undefined) {
    const name = members.find(({ id }) => id === ids.memberId)?.name;
    const member = `${name ? `${name}, ` : ''}member ${memberIdText(ids.memberId)}`;
    rows.push(['data of', `${member} of cluster ${memberIdText(ids.clusterId)}`]);
    rows.push(['history', describeInstance(instance)]);
  }
  if (database !== undefined)
    rows.push([
      'keys',
      `${newest?.count ?? database.liveKeys} at revision ${Math.max(1, (newest ?? database).revision)}`,
    ]);
  if (last !== undefined) {
    const later = last.index - (database?.appliedIndex ?? 0);
    const lacking = later > 0 ? `; the database lacks ${counted(later, 'entry', 'entries')}` : '';
    rows.push(['log', `ends with entry ${last.index} of term ${last.term}${lacking}`]);
  }
  if (copy.modifiedMs !== undefined) rows.push(['written', `${ageText(nowMs - copy.modifiedMs)} ago`]);
  return rows;
}

const ageUnits = [
  ['day', 86_400_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
] as const;

function ageText(ageMs: number): string {
  const [unit, unitMs] = ageUnits.find(([, ms]) => ageMs >= 2 * ms) ?? ['second', 1_000];
  return counted(Math.max(0, Math.floor(ageMs / unitMs)), unit);
}

function describeOther({ others }: Findings, other: OtherMember): string {
  const { url } = other;
  if (other.kind !== 'running') return `${url} ${other.problem}`;
  if (!withData(others).includes(other)) return `${url} runs without data`;
  const { hasMajority, revision, last, instance } = other;
  const group = withData(others).filter((one) => isSameCluster(one, other));
  // Only the member that has formed a cluster from its files can prove whose history the cluster continues.
  const isProven =
    instance?.id !== undefined && group.some((one) => one.instance?.origin === 'forced' && one.objection === undefined);
  const objection = isProven ? undefined : other.objection;
  const facts = [
    hasMajority ? `${url} runs with a majority` : `${url} runs${isAlive(group) ? '' : ' without a majority'}`,
    ...(revision === undefined ? [] : [`revision ${revision}`]),
    ...(last === undefined ? [] : [`entry ${last.index} of term ${last.term}`]),
    ...(instance?.id === undefined ? [] : [`instance ${instance.id}`]),
  ];
  return `${facts.join(', ')}${objection === undefined ? '' : `; ${objection}`}`;
}
