import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';

/** @typedef {import('node:child_process').ChildProcess} Child */

const checkMsMax = 20 * 60_000;

/** A project that has installed the library, and its processes. */
export class Project {
  /** @type {Set<Child>} */
  #children = new Set();
  /** @type {(error: Error) => void} */
  #fail = () => {};
  #isClosed = false;

  /** @param {string} folder @param {string} execPath the Node.js that runs the programs */
  constructor(folder, execPath = process.execPath) {
    this.folder = folder;
    this.execPath = execPath;
  }

  /** Starts a program that must run until it is killed. @param {string} file @param {...unknown} args */
  start(file, ...args) {
    return this.startIn(this.folder, file, ...args);
  }

  /** @param {string} cwd @param {string} file @param {...unknown} args */
  startIn(cwd, file, ...args) {
    if (this.#isClosed) throw new Error('the project is closed');
    // The cache shortens the many restarts.
    const env = { ...process.env, NODE_COMPILE_CACHE: join(this.folder, 'compile-cache') };
    const child = fork(file, args.map(String), { cwd, env, execPath: this.execPath, silent: true });
    let errors = '';
    child.stderr?.on('data', (text) => {
      errors += text;
    });
    child.on(
      'exit',
      () => this.#children.delete(child) && this.#fail(new Error(`${file} ${args} has ended:\n${errors}`)),
    );
    this.#children.add(child);
    return child;
  }

  /** @param {Child} child */
  async kill(child) {
    if (this.#children.delete(child) && child.kill('SIGKILL')) await once(child, 'exit');
  }

  /** Prints the result of a check, and ends its processes. @param {Promise<string>} result */
  async check(result) {
    const failure = new Promise((_, reject) => {
      this.#fail = reject;
      void setTimeout(checkMsMax, new Error('the check does not end'), { ref: false }).then(reject);
    });
    try {
      console.log(`ok  ${await Promise.race([result, failure])}`);
    } finally {
      await this.#killAll();
    }
  }

  /** Ends the processes of a check that still runs because another check has failed. */
  async close() {
    this.#isClosed = true;
    await this.#killAll();
  }

  #killAll() {
    return Promise.all([...this.#children].map((child) => this.kill(child)));
  }
}

/** @param {() => unknown} condition */
export async function until(condition, timeoutMs = 60_000) {
  const endMs = Date.now() + timeoutMs;
  while (!(await condition())) {
    if (Date.now() > endMs) throw new Error(`no progress: ${condition}`);
    await setTimeout(10);
  }
}
