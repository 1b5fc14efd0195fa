// Runs whole commands on mutations. Unlike run-mutant.mjs, it also changes the programs that the tests start.
import { execFile, spawn } from 'node:child_process';
import { chmodSync, cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { isDeepStrictEqual, promisify } from 'node:util';
import { testEnvironment } from '../test-environment.mjs';
import { applyEdit } from './edit.mjs';
import { killGroup } from './kill-group.mjs';

/**
 * The arguments of Node.js, and the time without output after which the command hangs.
 * @typedef {{ args: string[], silenceMsMax: number }} Command
 */

const reporter = `--test-reporter=${new URL('first-failure-reporter.mjs', import.meta.url)}`;

/** @param {string[]} words for `npm test` @param {number} silenceMsMax @returns {Command} */
export const testCommand = (words, silenceMsMax) => ({ args: ['scripts/test.mjs', reporter, ...words], silenceMsMax });

/** A temporary copy of a built checkout, so that no mutation can remain in the checkout itself. */
export class MutatedCopy {
  #folder = mkdtempSync(join(tmpdir(), 'quorate-mutations-'));
  #root;
  /** @type {readonly import('./scope.mjs').Mutation[]} */
  #applied = [];
  /** @type {number | undefined} */
  #runningPid;

  /** @param {string} root */
  constructor(root) {
    this.#root = root;
    // Some tests run programs as another user.
    chmodSync(this.#folder, 0o1777);
    const filter = (/** @type {string} */ path) => path !== join(root, '.build');
    cpSync(root, this.#path(), { recursive: true, verbatimSymlinks: true, preserveTimestamps: true, filter });
  }

  /**
   * Returns the first failure of the command.
   * @param {readonly import('./scope.mjs').Mutation[]} mutations at most one for each line
   * @param {Command} command
   * @returns {Promise<import('./sift.mjs').Failure<Command> | undefined>}
   */
  async run(mutations, command) {
    if (!isDeepStrictEqual(mutations, this.#applied)) await this.#apply(mutations);
    const { args, silenceMsMax } = command;
    // The temporary files of a killed test go with the copy.
    const env = { ...testEnvironment, TMPDIR: this.#folder, INIT_CWD: this.#path() };
    const child = spawn(process.execPath, args, { cwd: this.#path(), env, detached: true, stdio: 'pipe' });
    const pid = /** @type {number} */ (child.pid);
    this.#runningPid = pid;
    /** @type {import('./sift.mjs').Failure<Command> | undefined} */
    let failure;
    const fail = (/** @type {string} */ text, shorter = command) => {
      failure ??= { text, command: shorter };
      killGroup(pid);
    };
    const timer = setTimeout(() => fail(`no output for ${silenceMsMax} ms`), silenceMsMax);
    child.stderr.resume();
    createInterface(child.stdout).on('line', (line) => {
      timer.refresh();
      if (!line.startsWith('FAIL')) return;
      const [, name = line, file] = line.split('\t');
      fail(name, file?.includes('.test.') ? testCommand([file], silenceMsMax) : command);
    });
    return new Promise((resolve) => {
      child.on('exit', (code) => {
        clearTimeout(timer);
        killGroup(pid);
        this.#runningPid = undefined;
        resolve(failure ?? (code === 0 ? undefined : { text: `the exit status is ${code}`, command }));
      });
    });
  }

  close() {
    if (this.#runningPid !== undefined) killGroup(this.#runningPid);
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 5 });
  }

  /** @param {string[]} names */
  #path(...names) {
    return join(this.#folder, 'checkout', ...names);
  }

  /** The command is bundled from the sources. So the mutated modules replace their sources during that step. */
  async #apply(/** @type {readonly import('./scope.mjs').Mutation[]} */ mutations) {
    const restore = (/** @type {string} */ path) =>
      cpSync(join(this.#root, 'packages', path), this.#path('packages', path));
    for (const { file } of this.#applied) restore(file);
    this.#applied = mutations;
    for (const mutation of mutations) {
      const text = applyEdit(readFileSync(this.#path('packages', mutation.file), 'utf8'), mutation);
      if (text === undefined) throw new Error(`${mutation.file} does not have this exactly once: ${mutation.from}`);
      for (const path of [mutation.file, mutation.source]) writeFileSync(this.#path('packages', path), text);
    }
    // A blocked event loop would make the command of another copy look silent.
    await promisify(execFile)(process.execPath, ['scripts/setup.mjs', '--command'], { cwd: this.#path() });
    for (const { source } of mutations) restore(source);
  }
}
