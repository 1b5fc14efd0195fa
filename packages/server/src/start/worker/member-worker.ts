// Runs a member in a worker thread, until the member fails or the thread that has started it sends a message.

import { once } from 'node:events';
import { type MessagePort, parentPort, workerData } from 'node:worker_threads';
import { Deferred, type LogFields, type LogLevel, silentLogger } from '@quorate/base';
import { needsPerson } from '@quorate/text-formats';
import { makeConfig } from '../../config/config.ts';
import { startMember } from '../start-member.ts';
import { LogCounts } from './log-counts.ts';
import { cloneFields, encodeError, type WorkerData, type WorkerMessage } from './messages.ts';

const port = parentPort as MessagePort;
const { configArguments, log: wanted, logCounts } = workerData as WorkerData;
const counts = new LogCounts(logCounts);
const send = (message: WorkerMessage) => port.postMessage(message);
const log =
  (level: LogLevel) =>
  (text: string, fields: LogFields = {}) => {
    if (wanted === 'problems' && !needsPerson(level, fields)) return;
    const missingBefore = counts.admit();
    if (missingBefore !== undefined) send({ kind: 'log', level, text, fields: cloneFields(fields), missingBefore });
  };

const starting = new AbortController();
const stopRequested = once(port, 'message').finally(() => starting.abort());
const failed = new Deferred();
try {
  const { memberId, clusterId, clientUrls, stop } = await startMember(makeConfig(...configArguments), {
    logger:
      wanted !== 'nothing'
        ? {
            debug: log('debug'),
            info: log('info'),
            warn: log('warn'),
            error: log('error'),
            droppedLines: () => counts.droppedLines,
          }
        : silentLogger,
    onFatal: (error) => {
      send({ kind: 'fatal', error: encodeError(error) });
      failed.resolve();
    },
    signal: starting.signal,
  });
  send({ kind: 'ready', identity: { memberId, clusterId, clientUrls } });
  const [options] = await Promise.race([stopRequested, failed.promise.then(() => [])]);
  await stop(options);
} catch (error) {
  send({ kind: 'failed', error: encodeError(error) });
}
// This ends only the thread.
process.exit();
