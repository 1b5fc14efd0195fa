import {
  type ClientRow,
  type LoadMember,
  type LoadOrder,
  type LoadRates,
  type LoadResponse,
  type LoadRow,
  type MemberLoad,
  othersName,
  prefixTree,
  sortLoad,
} from '@quorate/api';
import { humanBytes } from '@quorate/base';
import { programsSentence, reportedProgramText } from '@quorate/doctor';
import { printable } from '@quorate/text-formats';
import { alignColumns } from '../../command-line/table.ts';
import { localTime } from '../../local-time.ts';

/** The values of `--sort-by`. */
export const loadOrders: ReadonlyMap<string, LoadOrder> = new Map([
  ['share', 'share'],
  ['requests', 'requests'],
  ['errors', 'errors'],
  ['loop', 'loopMs'],
  ['read', 'readBytes'],
  ['written', 'writtenBytes'],
]);

export interface LoadView {
  /** The number of lines that the report may have. */
  readonly height?: number | undefined;
  readonly problem?: string | undefined;
}

/** A table that can be shortened. */
interface Section {
  readonly rows: number;
  /** The share of the lines that the table gets on a small terminal. */
  readonly weight: number;
  readonly lines: (rows: number) => string[];
}

type Reporting = Extract<LoadMember, { state: 'reporting' }>;

/** Without a terminal, each table has up to this number of rows for each unit of its weight. */
const rowsPerWeight = 10;

/** Sorts the tables of the cluster. The sum of the others stays at the end. */
export function sortedReport(report: LoadResponse, order: LoadOrder): LoadResponse {
  const sorted = <Row extends LoadRow>(rows: readonly Row[]) =>
    sortLoad(rows, report.total, order).sort((a, b) => Number(a.name === othersName) - Number(b.name === othersName));
  return {
    ...report,
    clients: sorted(report.clients),
    methods: sorted(report.methods),
    prefixes: sorted(report.prefixes),
  };
}

/** Returns the lines of `top`. They have no control characters. */
export function loadLines(report: LoadResponse, { height, problem }: LoadView): string[] {
  const reporting = report.members.filter((member) => member.state === 'reporting');
  const head = [
    ...(problem === undefined ? [] : [problem]),
    ...memberLines(report.members, reporting),
    ...notes(report.members, reporting),
  ];
  const sections = [
    rateSection('CLIENT', 2, report.clients, (rows) => rows.map((row) => ({ ...row, name: clientText(row) }))),
    rateSection('PREFIX', 3, report.prefixes, (rows) =>
      prefixTree(rows).map((row) => ({ ...row, name: '  '.repeat(row.depth) + row.name })),
    ),
    rateSection('METHOD', 1, report.methods, (rows) => rows),
    slowSection(reporting),
  ].filter(({ rows }) => rows > 0);
  // Each table also has an empty line and a heading.
  const counts = divideRows(sections, (height ?? Number.POSITIVE_INFINITY) - head.length - 2 * sections.length);
  return [...head, ...sections.flatMap(({ lines }, i) => ['', ...lines(counts[i] as number)])].map(printable);
}

/** Gives each table one row, and then further rows by its weight while there is space. */
function divideRows(sections: readonly Section[], space: number): number[] {
  const counts = sections.map(() => 1);
  const turns = sections.flatMap(({ rows, weight }, section) =>
    Array.from({ length: Math.min(rows, weight * rowsPerWeight) - 1 }, (_, row) => ({
      section,
      at: (row + 1) / weight,
    })),
  );
  for (const { section } of turns.sort((a, b) => a.at - b.at).slice(0, Math.max(0, space - sections.length)))
    counts[section] = (counts[section] as number) + 1;
  return counts;
}

function memberLines(members: readonly LoadMember[], reporting: readonly Reporting[]): string[] {
  const committedIndex = Math.max(...reporting.map(({ load }) => load.committedIndex));
  const figures = (load: MemberLoad) => [
    String(load.revision),
    String(committedIndex - load.appliedIndex),
    humanBytes(load.databaseBytes),
    rateText(load.total.requests),
    loopText(load.total),
    ...[load.latency?.medianMs, load.latency?.p99Ms].map((ms) => (ms === undefined ? '-' : durationText(ms))),
  ];
  const rows = members
    .map((member) => [nameOf(member), roleOf(member), ...(member.state === 'reporting' ? figures(member.load) : [])])
    .sort(([a = ''], [b = '']) => a.localeCompare(b, 'en', { numeric: true }));
  const columns = ['MEMBER', 'STATE', 'REVISION', 'LAG', 'DATABASE', 'REQ/S', 'LOOP', 'MEDIAN', 'P99'];
  return alignColumns({ columns, rows }, ['MEMBER', 'STATE']);
}

const nameOf = ({ name, id }: LoadMember): string => printable(name) || id;

function roleOf(member: LoadMember): string {
  if (member.state !== 'reporting') return member.state;
  if (member.load.leader === '') return 'no leader';
  if (member.isLearner) return 'learner';
  return member.load.leader === member.id ? 'leader' : 'follower';
}

/** Tells which programs the members run, and which load the tables lack. */
function notes(members: readonly LoadMember[], reporting: readonly Reporting[]): string[] {
  const hasLeader = reporting.some(({ load }) => load.leader !== '');
  return [
    ...(hasLeader ? [] : ['No member knows a leader, so writes fail. Run: quorate ctl doctor']),
    ...programNote(members),
    ...members.flatMap((member) => {
      const name = nameOf(member);
      if (member.state === 'unreachable')
        return `${name} does not respond at ${member.peerUrls.join(', ')}: ${member.problem}`;
      if (member.state === 'unsupported') return `${name} runs etcd or an older Quorate. The tables lack its requests.`;
      return member.load.isCounting ? [] : `${name} runs with --count-load=false. The tables lack its requests.`;
    }),
  ];
}

/** A column for the programs would make the table wider than 80 characters. */
function programNote(members: readonly LoadMember[]): string[] {
  if (!members.some((member) => member.state === 'reporting' && member.load.release !== undefined)) return [];
  const known = members.flatMap((member) => {
    const program = reportedProgramText(member);
    return program === undefined ? [] : { name: nameOf(member), program };
  });
  return [programsSentence(known)];
}

function rateSection<Row extends LoadRow>(
  title: string,
  weight: number,
  all: readonly Row[],
  shown: (busiest: readonly Row[]) => readonly LoadRow[],
): Section {
  const columns = ['REQ/S', 'ERR/S', 'LOOP', 'READ/S', 'WRITTEN/S', title];
  // Fixed widths keep the columns of all tables in place between two reports.
  const cells = (row: LoadRow) => [
    rateText(row.requests).padStart(7),
    rateText(row.errors),
    loopText(row).padStart(6),
    humanBytes(Math.round(row.readBytes)).padStart(7),
    humanBytes(Math.round(row.writtenBytes)),
    row.name,
  ];
  // The others may cause most of the load, so a shortened table keeps their row.
  const others = all.filter(({ name }) => name === othersName);
  const first = (rows: number) => (rows === 1 ? all.slice(0, 1) : [...all.slice(0, rows - others.length), ...others]);
  const lines = (rows: number) => alignColumns({ columns, rows: shown(first(rows)).map(cells) }, [title]);
  return { rows: all.length, weight, lines };
}

function clientText({ name, address, agent }: ClientRow): string {
  const details = [address.startsWith(name) ? '' : address, agent].filter((text) => text !== '');
  return details.length === 0 ? name : `${name} (${details.join(', ')})`;
}

function slowSection(reporting: readonly Reporting[]): Section {
  const rows = reporting
    .flatMap((member) => member.load.slowest.map((request) => ({ member, ...request })))
    .sort((a, b) => b.tookMs - a.tookMs)
    .map(({ member, timeMs, tookMs, client, method, prefix, requestBytes, responseBytes, status }) => [
      durationText(tookMs).padStart(7),
      localTime(timeMs).slice(11, 19),
      nameOf(member),
      humanBytes(requestBytes + responseBytes),
      printable(client),
      [method, prefix, status === 'OK' ? '' : `(${status})`].filter((text) => text !== '').join(' '),
    ]);
  const columns = ['SLOWEST', 'AT', 'MEMBER', 'SIZE', 'CLIENT', 'REQUEST'];
  const atLeft = ['AT', 'MEMBER', 'CLIENT', 'REQUEST'];
  return {
    rows: rows.length,
    weight: 1,
    lines: (count) => alignColumns({ columns, rows: rows.slice(0, count) }, atLeft),
  };
}

const rateText = (rate: number): string => rate.toFixed(rate === 0 || rate >= 100 ? 0 : 1);
const loopText = ({ loopMs }: LoadRates): string => `${(loopMs / 10).toFixed(1)}%`;

function durationText(ms: number): string {
  return ms >= 1000 ? `${(ms / 1000).toFixed(1)} s` : `${ms.toFixed(ms < 10 ? 1 : 0)} ms`;
}
