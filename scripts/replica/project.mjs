import { fork } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';

/** @typedef {import('node:child_process').ChildProcess} Child */

const checkMsMax = 20 * 60_000;

/** A project that has installed the library, and its processes. */
export class Project {
  /** @type {Set<Child>} */
  #children = new Set();
  /** @type {(error: Error) => void} */
  #fail = () => {};

  /** @param {string} folder */
  constructor(folder) {
    this.folder = folder;
  }

  /** Starts a program that must run until it is killed. @param {string} file @param {...unknown} args */
  start(file, ...args) {
    const child = fork(file, args.map(String), { cwd: this.folder, silent: true });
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
      await Promise.all([...this.#children].map((child) => this.kill(child)));
    }
  }
}

/** @param {() => unknown} condition */
export async function until(condition) {
  const endMs = Date.now() + 60_000;
  while (!(await condition())) {
    if (Date.now() > endMs) throw new Error(`no progress: ${condition}`);
    await setTimeout(10);
  }
}
