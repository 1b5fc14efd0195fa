// Hashes and compares passwords in a worker thread. Each one takes about 100 ms, which would block the event loop.
import { parentPort } from 'node:worker_threads';
import { hashPassword, matchesHash } from '../bcrypt.ts';
import type { BcryptTask } from './bcrypt-thread.ts';

parentPort?.on('message', (task: BcryptTask) => {
  const { password } = task;
  parentPort?.postMessage(
    task.kind === 'hash' ? hashPassword(password, task.cost, task.salt) : matchesHash(password, task.hash),
  );
});
