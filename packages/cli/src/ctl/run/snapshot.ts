import { rmSync } from 'node:fs';
import { type FileHandle, open, rename, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { advice, type DiskFile, humanBytes, openLocked } from '@quorate/base';
import { NodeClock, NodeDisk, timeoutSignal } from '@quorate/base/node';
import type { Client } from '@quorate/client';
import { hasDigest } from '@quorate/storage';
import { cleanUpOnSignal } from '../../clean-up-on-signal.ts';
import { onlyArgument } from '../../command-line/arguments.ts';
import { ExitError, exitCodes, type Invocation } from '../../command-line/command.ts';
import { Progress } from '../../command-line/progress.ts';
import { openVerifiedSnapshot } from '../../utl/verify-snapshot.ts';
import { Keepalive } from '../keepalive.ts';
import { writeLog } from '../log.ts';
import { type Session, withSession } from '../session.ts';
import { elapsed } from './endpoints.ts';

export async function save(invocation: Invocation): Promise<void> {
  const path = onlyArgument(invocation, 'snapshot save expects one argument <filename>');
  await withSession(invocation, (session) => {
    const [endpoint, other] = session.endpoints;
    if (endpoint !== undefined && other === undefined)
      return saveSnapshot(session, path, { endpoint, client: session.client });
    const problem = `snapshot must be requested to one selected node, not multiple [${session.endpoints.join(' ')}]`;
    throw new ExitError(exitCodes.interrupted, problem, { reason: 'ctl/one-endpoint' });
  });
}

/** The member that sends a snapshot, and a client for only that member. */
export interface SnapshotSource {
  readonly endpoint: string;
  readonly client: Client;
}

/** Saves the database of one member. The file gets its name only when it is complete, verified and synced. */
export async function saveSnapshot(session: Session, path: string, source: SnapshotSource): Promise<void> {
  const { program } = session;
  const partPath = `${path}.part`;
  const cannotOpen = (error: Error): never => {
    const problem = error.message.replace(`${partPath}.lock`, partPath);
    throw new ExitError(exitCodes.interrupted, `could not open ${partPath} (${problem})`, { cause: error });
  };
  const lock = await lockPart(partPath).catch(cannotOpen);
  const stopListening = cleanUpOnSignal(() => {
    for (const temporary of [partPath, lock.path]) rmSync(temporary, { force: true });
  });
  let file: FileHandle | undefined;
  try {
    file = await open(partPath, 'w', 0o600).catch(cannotOpen);
    writeLog(program, 'info', 'created temporary db file', { path: partPath });
    const version = await copySnapshot(session, source, file);
    await file.close();
    await new Progress(program.stderr, 'verifying').during(verify(partPath, session.timeoutMs));
    await rename(partPath, path);
    // Some network file systems cannot sync a directory, and a user may be allowed only to write to it.
    await new NodeDisk().syncDirectory(dirname(path)).catch((error: Error) => {
      writeLog(program, 'warn', 'failed to sync the directory of the snapshot', { path, error: error.message });
    });
    writeLog(program, 'info', 'saved', { path });
    program.stdout.write(`Snapshot saved at ${path}\n${version === '' ? '' : `Server version ${version}\n`}`);
  } catch (error) {
    if (file === undefined) throw error;
    await file.close().catch(() => {});
    await rm(partPath, { force: true });
    // A rename to the current directory does not fail with EISDIR.
    const isDirectory = path === '.' && (error as NodeJS.ErrnoException).code === 'EBUSY';
    throw session.failure(error, { exitCode: exitCodes.interrupted }, isDirectory ? advice.EISDIR : undefined);
  } finally {
    stopListening();
    await rm(lock.path, { force: true });
    await lock.close();
  }
}

/** Two saves to one name would write to the same partial file. */
export function lockPart(partPath: string): Promise<DiskFile> {
  const onLocked = () => Promise.reject(new Error('another snapshot is being saved to this file'));
  return openLocked(new NodeDisk(), `${partPath}.lock`, { kind: 'exclusive', write: true, create: true, onLocked });
}

/** Reads the file back. The checksum alone is not enough, because a member computes it over a damaged database too. */
export async function verify(path: string, lockTimeoutMs: number): Promise<void> {
  try {
    const { close } = await openVerifiedSnapshot({ disk: new NodeDisk(), clock: new NodeClock() }, path, lockTimeoutMs);
    await close();
  } catch (error) {
    throw new ExitError(exitCodes.interrupted, (error as Error).message, { cause: error });
  }
}

async function copySnapshot(session: Session, { endpoint, client }: SnapshotSource, file: FileHandle): Promise<string> {
  const { program, flags } = session;
  const startMs = performance.now();
  writeLog(program, 'info', 'fetching snapshot', { endpoint });
  const abort = new AbortController();
  const snapshot = client.maintenance.snapshot({ signal: abort.signal });
  const timeout = flags.isSet('command-timeout') ? timeoutSignal(session.timeoutMs) : undefined;
  timeout?.addEventListener('abort', () => abort.abort(timeout.reason));
  const keepalive = new Keepalive(session, client, (error) => abort.abort(error));
  const progress = new Progress(program.stderr, 'snapshot');
  let size = 0;
  try {
    for await (const chunk of snapshot) {
      keepalive.received();
      // On a full disk, `write` may write a part without an error.
      await file.writeFile(chunk);
      size += chunk.length;
      progress.report(size, size + snapshot.remainingBytes);
    }
  } finally {
    keepalive.stop();
    progress.end();
  }
  if (!hasDigest(size)) {
    throw new ExitError(exitCodes.interrupted, `sha256 checksum not found [bytes: ${size}]`);
  }
  await file.sync();
  const { version } = snapshot;
  const fields = { size: humanBytes(size), took: elapsed(startMs), 'etcd-version': version };
  writeLog(program, 'info', 'fetched snapshot', { endpoint: endpoint, ...fields });
  return version;
}
