import { stat } from 'node:fs/promises';
import { noMetrics } from '@quorate/base';
import { NodeClock, NodeDisk } from '@quorate/base/node';
import { describeDatabase, describeLog, inspectDirectory } from '@quorate/recovery';
import { layoutOf, readInstanceRecord, walExists } from '@quorate/storage';
import { ExitError, exitCodes, type Invocation, type Program, SilentExit } from '../../command-line/command.ts';
import type { FlagValues } from '../../command-line/flag.ts';
import { LineWriter } from '../../command-line/line-writer.ts';
import { missingFormat, print, readFormat } from '../../command-line/output.ts';
import { Progress } from '../../command-line/progress.ts';
import { consoleLog } from '../console-log.ts';
import { CountingDisk } from '../counting-disk.ts';
import { lockTimeoutOf, openDatabase } from '../database-file.ts';
import { failureText, isOperational, withExitCodes } from '../failures.ts';
import { listBucket } from './bucket-content.ts';
import { listEntries } from './log-entries.ts';
import { hasProblem, type Overview, overviewJson, overviewLines, type Part } from './overview.ts';

/** The files that belong to the path. */
interface Target {
  readonly database: string | undefined;
  readonly wal: string | undefined;
}

/** Shows what a data directory, a log or a database file contains. It changes nothing. */
export async function inspect(invocation: Invocation): Promise<void> {
  const { program, args, flags } = invocation;
  const path = args[0] as string;
  const format = readFormat(flags);
  if (format !== 'simple' && format !== 'json') {
    throw missingFormat(format);
  }
  const isJson = format === 'json';
  const bucket = flags.text('bucket');
  await withExitCodes(async () => {
    const target = await findTarget(path);
    const deps = {
      disk: new NodeDisk(),
      clock: new NodeClock(),
      logger: consoleLog(program, 'inspect'),
      metrics: noMetrics,
    };
    if (flags.isOn('log')) {
      if (target.wal === undefined) throw new ExitError(exitCodes.failure, `${path} has no log`);
      await listEntries(deps, target.wal, rangeOf(flags), isJson, new LineWriter(program.stdout));
    } else if (bucket !== '') {
      if (target.database === undefined) throw new ExitError(exitCodes.failure, `${path} has no database`);
      const { database, close } = await openDatabase(deps, target.database, lockOptions(flags));
      try {
        const transaction = database.beginRead();
        await listBucket(transaction, bucket, isJson, new LineWriter(program.stdout)).finally(() =>
          transaction.close(),
        );
      } finally {
        await close();
      }
    } else await showOverview(invocation, path);
  });
}

/** A command that only reads does not wait for a running member, unless `--timeout` asks for it. */
function lockOptions(flags: FlagValues) {
  return { readOnly: true, lockTimeoutMs: flags.isSet('timeout') ? lockTimeoutOf(flags) : 0 };
}

function rangeOf(flags: FlagValues) {
  return { from: flags.integer('from'), to: flags.integer('to') || Number.POSITIVE_INFINITY };
}

async function findTarget(path: string): Promise<Target> {
  if (!(await stat(path)).isDirectory()) return { database: path, wal: undefined };
  const disk = new NodeDisk();
  if (await walExists({ disk }, path)) return { database: undefined, wal: path };
  const { database, wal } = layoutOf(path);
  const target = {
    database: (await disk.exists(database)) ? database : undefined,
    wal: (await walExists({ disk }, wal)) ? wal : undefined,
  };
  if (target.database === undefined && target.wal === undefined) {
    throw new ExitError(exitCodes.failure, `${path} is no data directory: it has neither a database nor a log`);
  }
  return target;
}

/** Returns the overview of a path, which also contains why a part cannot be read. */
export async function readOverview(program: Program, path: string, lockTimeoutMs = 0): Promise<Overview> {
  const { database, wal } = await findTarget(path);
  const clock = new NodeClock();
  const progress = new Progress(program.stderr, 'reading');
  const disk = new CountingDisk('read', progress);
  const deps = { disk, clock, logger: consoleLog(program, 'inspect'), metrics: noMetrics };
  const overview: Overview = {
    database: await partOf(database, async (file) => {
      const { database: opened, close } = await openDatabase(deps, file, { readOnly: true, lockTimeoutMs });
      disk.expectedBytes = opened.sizeBytes;
      return describeDatabase(opened, clock).finally(close);
    }),
    log: await partOf(wal, (directory) => describeLog(deps, directory)),
  };
  progress.end();
  const state = database === undefined || wal === undefined ? undefined : await inspectDirectory(deps, layoutOf(path));
  return { ...overview, state: state?.kind, instance: await instanceOf(path, overview) };
}

async function instanceOf(path: string, { log }: Overview): Promise<string | undefined> {
  if (log === undefined || 'problem' in log) return undefined;
  const record = await readInstanceRecord(new NodeDisk(), layoutOf(path));
  const { metadata } = log.content;
  // The file may be left from the log of another member.
  const applies = record?.clusterId === metadata?.clusterId && record?.memberId === metadata?.nodeId;
  return applies ? record?.instance.id : undefined;
}

/** The exit code is 1 if a part cannot be read. */
async function showOverview({ program, flags }: Invocation, path: string): Promise<void> {
  const overview = await readOverview(program, path, lockOptions(flags).lockTimeoutMs);
  print(program, readFormat(flags), {
    simple: (out) => {
      for (const line of overviewLines(overview)) out.line(line);
    },
    json: () => JSON.stringify(overviewJson(overview)),
  });
  if (hasProblem(overview)) throw new SilentExit(exitCodes.failure);
}

async function partOf<Content>(
  path: string | undefined,
  read: (path: string) => Promise<Content>,
): Promise<Part<Content> | undefined> {
  if (path === undefined) return undefined;
  try {
    return { path, content: await read(path) };
  } catch (error) {
    if (!isOperational(error)) throw error;
    return { path, problem: failureText(error) };
  }
}
