import { createHash } from 'node:crypto';
import { type FileHandle, open, rename, rm } from 'node:fs/promises';
import { humanBytes } from '@quorate/base';
import { ExitError, exitCodes, type Invocation } from '../../command-line/command.ts';
import { Progress } from '../../command-line/progress.ts';
import { badArguments } from '../arguments.ts';
import { writeLog } from '../log.ts';
import { type Session, withSession } from '../session.ts';
import { elapsed } from './endpoints.ts';

/** The file ends with the SHA-256 of the database before it. The size of a database is a multiple of 512. */
const checksumBytes = 32;
const blockBytes = 512;

/** Writes the database of one member to a file. The file has its name only when it is complete and on the disk. */
export async function save(invocation: Invocation): Promise<void> {
  const { args, flags, program } = invocation;
  const [path] = args;
  if (path === undefined || args.length > 1) throw badArguments('snapshot save expects one argument <filename>');
  await withSession(invocation, async (session) => {
    const { endpoints } = session;
    if (endpoints.length !== 1) {
      const problem = `snapshot must be requested to one selected node, not multiple [${endpoints.join(' ')}]`;
      throw new ExitError(exitCodes.interrupted, problem);
    }
    const partPath = `${path}.part`;
    const file = await open(partPath, 'w', 0o600).catch((error: Error) => {
      throw new ExitError(exitCodes.interrupted, `could not open ${partPath} (${error.message})`);
    });
    try {
      writeLog(program, 'info', 'created temporary db file', { path: partPath });
      const signal = flags.isSet('command-timeout') ? AbortSignal.timeout(session.timeoutMs) : undefined;
      const version = await copySnapshot(session, file, signal);
      await file.close();
      await rename(partPath, path);
      writeLog(program, 'info', 'saved', { path });
      program.stdout.write(`Snapshot saved at ${path}\n${version === '' ? '' : `Server version ${version}\n`}`);
    } catch (error) {
      await file.close().catch(() => {});
      await rm(partPath, { force: true });
      throw session.failure(error, { exitCode: exitCodes.interrupted });
    }
  });
}

async function copySnapshot(session: Session, file: FileHandle, signal: AbortSignal | undefined): Promise<string> {
  const { program, endpoints } = session;
  const startMs = performance.now();
  writeLog(program, 'info', 'fetching snapshot', { endpoint: endpoints[0] });
  const snapshot = session.client.maintenance.snapshot({ signal });
  const progress = new Progress(program.stderr, 'snapshot');
  const hash = createHash('sha256');
  let size = 0;
  let end = Buffer.alloc(0);
  try {
    for await (const chunk of snapshot) {
      // On a full disk, `write` may write a part without an error.
      await file.writeFile(chunk);
      size += chunk.length;
      // The checksum covers all but the last bytes.
      const known = Buffer.concat([end, chunk]);
      const split = Math.max(0, known.length - checksumBytes);
      hash.update(known.subarray(0, split));
      end = known.subarray(split);
      progress.report(size, size + snapshot.remainingBytes);
    }
  } finally {
    progress.end();
  }
  if (size % blockBytes !== checksumBytes) {
    throw new ExitError(exitCodes.interrupted, `sha256 checksum not found [bytes: ${size}]`);
  }
  if (!hash.digest().equals(end)) {
    throw new ExitError(exitCodes.interrupted, 'the snapshot does not match its sha256 checksum');
  }
  await file.sync();
  const { version } = snapshot;
  const fields = { size: humanBytes(size), took: elapsed(startMs), 'etcd-version': version };
  writeLog(program, 'info', 'fetched snapshot', { endpoint: endpoints[0], ...fields });
  return version;
}
