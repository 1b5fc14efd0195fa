// Runs the three instances as a process manager would: it starts an instance again after it has ended.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';

const restartMs = 3000;
const stopping = new AbortController();
const { signal } = stopping;
process.on('SIGINT', () => stopping.abort()).on('SIGTERM', () => stopping.abort());

/** @param {string} name */
async function keepRunning(name) {
  while (!signal.aborted) {
    const instance = fork(new URL('instance.mjs', import.meta.url), [name]);
    const stop = () => instance.kill();
    signal.addEventListener('abort', stop);
    await once(instance, 'exit');
    signal.removeEventListener('abort', stop);
    console.log(`${name} has ended`);
    await sleep(restartMs, undefined, { signal }).catch(() => {});
  }
}

await Promise.all(['a', 'b', 'c'].map(keepRunning));
