import { existsSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { Worker } from 'node:worker_threads';
import { CodedError } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { MemberFailure } from '../member-failure.ts';
import { pathBeside } from '../path-beside.ts';
import type { RunningMember, StartOptions, StopOptions } from '../start-member.ts';
import { LogCounts } from './log-counts.ts';
import { decodeError, type MemberIdentity, type WorkerData, type WorkerMessage } from './messages.ts';

/** Starts a member in a thread of its own. The logger and `onFatal` run in the calling thread. */
export async function startInWorker(
  configArguments: WorkerData['configArguments'],
  log: WorkerData['log'],
  { logger, onFatal, signal }: StartOptions,
): Promise<Omit<RunningMember, 'isLeader'>> {
  signal?.throwIfAborted();
  const counts = new LogCounts();
  const workerData: WorkerData = { configArguments, log, logCounts: counts.memory };
  // Node.js refuses to start a thread from a file under `--input-type`.
  const worker = new Worker(`import(${JSON.stringify(workerModule())})`, { eval: true, workerData });
  const exited = new Promise<undefined>((resolve) => worker.once('exit', () => resolve(undefined)));
  const fatal = new MemberFailure({ clock: new NodeClock(), logger, onFatal });
  let failure: unknown;
  let isReady = false;
  const ready = new Promise<MemberIdentity>((resolve) => {
    worker.on('message', (message: WorkerMessage) => {
      switch (message.kind) {
        case 'log':
          if (message.missingBefore > 0)
            logger.warn('log lines are missing', {
              lines: message.missingBefore,
              error: 'the thread of the logger was busy',
            });
          logger[message.level](message.text, message.fields);
          return counts.logged(typeof logger.droppedLines === 'function' ? logger.droppedLines() : 0);
        case 'ready':
          isReady = true;
          return resolve(message.identity);
        case 'fatal':
          return fatal.report(decodeError(message.error));
        case 'failed':
          failure = decodeError(message.error);
          return;
        default:
          message satisfies never;
      }
    });
  });
  worker.on('error', (error) => {
    // The end of a thread closes its files and ports.
    if (isReady) fatal.end(error, () => exited);
    else failure = error;
  });
  const abort = () => worker.postMessage({ graceful: false });
  signal?.addEventListener('abort', abort);
  const identity = await Promise.race([ready, exited]);
  signal?.removeEventListener('abort', abort);
  if (identity === undefined || signal?.aborted) {
    await exited;
    await fatal.reported;
    signal?.throwIfAborted();
    throw failure ?? new Error('the thread of the member has ended during its start');
  }
  return {
    ...identity,
    async stop({ graceful = true }: StopOptions = {}) {
      worker.postMessage({ graceful });
      await exited;
      await fatal.reported;
      if (failure !== undefined) throw failure;
    },
  };
}

/**
 * @throws CodedError `embed/option` in the bundle of a program, which lacks the file, and in CommonJS also its own URL
 */
function workerModule(): URL {
  const base: string | undefined = import.meta.url;
  const path = base?.startsWith('file:')
    ? pathBeside(base, `member-worker${base.endsWith('.ts') ? '.ts' : '.js'}`)
    : undefined;
  if (path !== undefined && existsSync(path)) return pathToFileURL(path);
  throw new CodedError(
    'embed/option',
    'worker needs the files of the package: mark quorate as external in the bundler',
  );
}
