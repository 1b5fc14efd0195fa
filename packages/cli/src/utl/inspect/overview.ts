import type { Restore } from '@quorate/api';
import { humanBytes } from '@quorate/base';
import type { DatabaseOverview, DirectoryState, LogOverview } from '@quorate/recovery';
import { type MemberInfo, memberIdText } from '@quorate/state-machine';
import { goQuote } from '../../command-line/go-text.ts';
import { failureText } from '../failures.ts';

/** A file or directory with its content, or the reason why it cannot be read. */
export type Part<Content> =
  { readonly path: string; readonly content: Content } | { readonly path: string; readonly problem: string };

export interface Overview {
  /** It is undefined unless the path is a data directory with a database and a log. */
  readonly state?: DirectoryState['kind'] | undefined;
  /** Identifies the history of the cluster. Directories of etcd have none. */
  readonly instance?: string | undefined;
  readonly database: Part<DatabaseOverview> | undefined;
  readonly log: Part<LogOverview> | undefined;
}

/** Tells whether a part cannot be read, or only in part. */
export function hasProblem({ database, log }: Overview): boolean {
  const isLogDamaged = log !== undefined && 'content' in log && log.content.error !== undefined;
  return isLogDamaged || [database, log].some((part) => part !== undefined && 'problem' in part);
}

/** Returns the overview for a person. */
export function overviewLines({ database, log, instance }: Overview): string[] {
  const logRowsWithId = (content: LogOverview) => logRows(content, instance);
  return [...partLines('database', database, databaseRows), ...partLines('log', log, logRowsWithId)];
}

type Row = readonly [name: string, value: string];

const nameWidth = 18;

function partLines<Content>(
  name: string,
  part: Part<Content> | undefined,
  rowsOf: (content: Content) => readonly Row[],
): string[] {
  if (part === undefined) return [];
  const rows: readonly Row[] = 'problem' in part ? [['problem', part.problem]] : rowsOf(part.content);
  return [`${name} ${part.path}`, ...rows.map(([title, value]) => `  ${title.padEnd(nameWidth)}${value}`)];
}

function databaseRows(database: DatabaseOverview): Row[] {
  const { compactRevision, revision, members, buckets } = database;
  return [
    ['size', humanBytes(database.sizeBytes)],
    ['storage version', database.storageVersion || 'before 3.6'],
    ['cluster version', database.clusterVersion || 'unknown'],
    ['revision', compactRevision === undefined ? `${revision}` : `${revision}, compacted at ${compactRevision}`],
    ...database.descent.map((restore): Row => ['restored', restoreText(restore)]),
    ['applied', entryText(database.appliedIndex, database.appliedTerm)],
    ...members.map((member): Row => ['member', memberText(member)]),
    ...buckets.map(([name, keys]): Row => ['bucket', `${name}: ${keys} ${keys === 1 ? 'key' : 'keys'}`]),
  ];
}

function restoreText({ clusterId, instance, fromRevision, revision }: Restore): string {
  const source = [clusterId && ` of cluster ${clusterId}`, instance && ` with instance ${instance}`].join('');
  return `from revision ${fromRevision}${source}, continued at ${revision}`;
}

/** Databases before 3.5 do not contain the term. */
const entryText = (index: number, term: number): string => `entry ${index}${term === 0 ? '' : ` of term ${term}`}`;

function memberText({ id, name, peerUrls, clientUrls, isLearner }: MemberInfo): string {
  const kind = isLearner ? ', learner' : '';
  const clients = clientUrls.length === 0 ? '' : `, clients ${clientUrls.join(' ')}`;
  return `${memberIdText(id)}, name ${goQuote(name)}${kind}, peers ${peerUrls.join(' ')}${clients}`;
}

function logRows(
  { segments, metadata, entries, state, snapshots, error }: LogOverview,
  instance: string | undefined,
): Row[] {
  const range =
    entries === undefined ? 'none' : `${entries.first} to ${entries.last}, the last one of term ${entries.lastTerm}`;
  const vote = state.vote === 0n ? 'none' : memberIdText(state.vote);
  return [
    ['member', metadata === undefined ? 'unknown' : memberIdText(metadata.nodeId)],
    ['cluster', metadata === undefined ? 'unknown' : memberIdText(metadata.clusterId)],
    ...(instance === undefined ? [] : [['instance', instance] as const]),
    ['segments', String(segments)],
    ['entries', range],
    ['term', `${state.term}, vote ${vote}`],
    ['committed', `entry ${state.commit}`],
    ...snapshots.map(({ index, term }): Row => ['snapshot', entryText(index, term)]),
    ...(error === undefined ? [] : [['problem', failureText(error)] as const]),
  ];
}

/** Returns the overview for programs. Ids are hexadecimal, as in etcd's log. */
export function overviewJson({ state, instance, database, log }: Overview): object {
  return { state, instance, database: partJson(database, databaseJson), log: partJson(log, logJson) };
}

function partJson<Content>(part: Part<Content> | undefined, json: (content: Content) => object): object | undefined {
  if (part === undefined) return undefined;
  return 'problem' in part ? part : { path: part.path, ...json(part.content) };
}

function databaseJson({ members, buckets, ...values }: DatabaseOverview): object {
  return {
    ...values,
    members: members.map((member) => ({ ...member, id: memberIdText(member.id) })),
    buckets: Object.fromEntries(buckets),
  };
}

function logJson({ segments, metadata, entries, state, snapshots, error }: LogOverview): object {
  return {
    memberId: metadata && memberIdText(metadata.nodeId),
    clusterId: metadata && memberIdText(metadata.clusterId),
    segments,
    entries,
    term: state.term,
    vote: memberIdText(state.vote),
    committedIndex: state.commit,
    snapshots: snapshots.map(({ index, term }) => ({ index, term })),
    problem: error && failureText(error),
  };
}
