import { readFile, stat } from 'node:fs/promises';
import { type Descent, descentFromText } from '@quorate/api';
import type { Directory, ListedMember, LogPosition, UnusableDirectory } from '@quorate/doctor';
import { memberIdFromText } from '@quorate/state-machine';
import { badArguments } from '../../../command-line/arguments.ts';
import { ExitError, type Program } from '../../../command-line/command.ts';
import { failureText, isOperational, reportsLock } from '../../../utl/failures.ts';
import { readOverview } from '../../../utl/inspect/inspect.ts';
import { overviewJson } from '../../../utl/inspect/overview.ts';

/** A larger file is no output of `utl inspect`, but probably a database. */
const overviewBytesMax = 1024 * 1024;

/** The doctor uses these parts of the output of `utl inspect -w json`. */
interface OverviewJson {
  readonly state?: string;
  readonly instance?: string;
  readonly database?: {
    readonly problem?: string;
    readonly appliedIndex: number;
    readonly descent?: Descent;
    readonly members: readonly (Omit<ListedMember, 'id'> & { readonly id: string })[];
  };
  readonly log?: {
    readonly problem?: string;
    readonly memberId: string;
    readonly clusterId: string;
    readonly entries?: { readonly last: number; readonly lastTerm: number };
    readonly committedIndex: number;
    readonly snapshots: readonly LogPosition[];
  };
}

/**
 * Reads a data directory, or a file with the output of `utl inspect -w json` for one.
 * @throws ExitError if the path is neither
 */
export async function readDirectory(program: Program, path: string): Promise<Directory | UnusableDirectory> {
  const rejection = (reason: string, cause?: unknown) =>
    badArguments(
      `${reason}. Name data directories, or files from "quorate utl inspect -w json"; addresses belong in --endpoints`,
      { cause },
    );
  try {
    const status = await stat(path);
    if (!status.isDirectory() && status.size > overviewBytesMax) throw new TypeError();
    const text = status.isDirectory() ? await inspected(program, path) : await readFile(path, 'utf8');
    // The tool prints nothing for an empty directory.
    return text === '' ? { path, problem: 'it has no data' } : directoryOf(path, JSON.parse(text));
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof TypeError) throw rejection(`${path} has another format`);
    throw isOperational(error) ? rejection(failureText(error), error) : error;
  }
}

async function inspected(program: Program, path: string): Promise<string> {
  try {
    return JSON.stringify(overviewJson(await readOverview(program, path)));
  } catch (error) {
    if (error instanceof ExitError) return '';
    throw error;
  }
}

/** @throws TypeError if a field is missing or has another type */
function directoryOf(path: string, { state, instance, database, log }: OverviewJson): Directory | UnusableDirectory {
  if (log === undefined && database === undefined) throw new TypeError();
  if (log === undefined) return { path, problem: 'it has no log; name the directory of --wal-dir' };
  if (state === 'damaged' || state === 'incomplete') return { path, problem: `it is ${state}` };
  if (log.problem !== undefined) return { path, problem: `its log cannot be read: ${log.problem}` };
  if (database?.problem !== undefined && !reportsLock(database.problem))
    return { path, problem: `its database cannot be read: ${database.problem}` };
  const read = database?.problem === undefined ? database : undefined;
  // A log may end with a snapshot, after a restore or after the leader has sent one.
  const ends = [{ index: log.entries?.last ?? 0, term: log.entries?.lastTerm ?? 0 }, ...log.snapshots];
  const { term, index } = ends.reduce((last, one) => (one.index > last.index ? one : last));
  return {
    path,
    id: idOf(log.memberId),
    clusterId: idOf(log.clusterId),
    instance: instance === undefined ? undefined : String(instance),
    descent: read?.descent && descentOf(read.descent),
    last: { term: countOf(term), index: countOf(index) },
    // A member does not write its commit index at once.
    committedIndex: countOf(Math.max(log.committedIndex, read?.appliedIndex ?? 0)),
    members: read?.members.map(({ id, name, peerUrls, clientUrls, isLearner }) => ({
      id: idOf(id),
      name: String(name),
      isLearner,
      peerUrls: peerUrls.map(String),
      clientUrls: clientUrls.map(String),
    })),
  };
}

function idOf(text: string): bigint {
  const id = memberIdFromText(text);
  if (id === undefined) throw new TypeError();
  return id;
}

function descentOf(value: Descent): Descent {
  const descent = descentFromText(JSON.stringify(value));
  if (descent === undefined) throw new TypeError();
  return descent;
}

function countOf(value: number): number {
  if (!Number.isSafeInteger(value)) throw new TypeError();
  return value;
}
