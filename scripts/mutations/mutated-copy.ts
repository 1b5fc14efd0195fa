// Runs whole commands on mutations. Unlike run-mutant.ts, it also changes the programs that the tests start.
import { execFile, spawn } from 'node:child_process';
import { chmodSync, cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { isDeepStrictEqual, promisify } from 'node:util';
import { testEnvironment } from '../test-environment.ts';
import type { Mutation } from './candidates.ts';
import { applyEdit } from './edit.ts';
import { killGroup } from './kill-group.ts';
import type { Failure } from './sift.ts';

/** The arguments of Node.js, and the time without output after which the command hangs. */
export interface Command {
  args: string[];
  silenceMsMax: number;
}

const reporter = `--test-reporter=${new URL('first-failure-reporter.ts', import.meta.url)}`;

/** @param words for `npm test` */
export const testCommand = (words: string[], silenceMsMax: number): Command => ({
  args: ['scripts/test.ts', reporter, ...words],
  silenceMsMax,
});

/** A temporary copy of a built checkout, so that no mutation can remain in the checkout itself. */
export class MutatedCopy {
  #folder = mkdtempSync(join(tmpdir(), 'quorate-mutations-'));
  #root;
  #applied: readonly Mutation[] = [];
  #runningPid: number | undefined;

  constructor(root: string) {
    this.#root = root;
    // Some tests run programs as another user.
    chmodSync(this.#folder, 0o1777);
    const filter = (path: string) => dirname(path) !== join(root, '.build') || basename(path) === 'bundle';
    cpSync(root, this.#path(), { recursive: true, verbatimSymlinks: true, preserveTimestamps: true, filter });
  }

  /**
   * Returns the first failure of the command.
   * @param mutations at most one for each line
   */
  async run(mutations: readonly Mutation[], command: Command): Promise<Failure<Command> | undefined> {
    if (!isDeepStrictEqual(mutations, this.#applied)) await this.#apply(mutations);
    const { args, silenceMsMax } = command;
    // The temporary files of a killed test go with the copy.
    const env = { ...testEnvironment, TMPDIR: this.#folder, INIT_CWD: this.#path() };
    const child = spawn(process.execPath, args, { cwd: this.#path(), env, detached: true, stdio: 'pipe' });
    const pid = child.pid as number;
    this.#runningPid = pid;
    let failure: Failure<Command> | undefined;
    const fail = (text: string, shorter = command) => {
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

  #path(...names: string[]) {
    return join(this.#folder, 'checkout', ...names);
  }

  async #apply(mutations: readonly Mutation[]) {
    for (const { file } of this.#applied) cpSync(join(this.#root, 'packages', file), this.#path('packages', file));
    this.#applied = mutations;
    for (const mutation of mutations) {
      const path = this.#path('packages', mutation.file);
      const text = applyEdit(readFileSync(path, 'utf8'), mutation);
      if (text === undefined) throw new Error(`${mutation.file} does not have this exactly once: ${mutation.from}`);
      writeFileSync(path, text);
    }
    // A blocked event loop would make the command of another copy look silent.
    await promisify(execFile)(process.execPath, ['scripts/setup.mjs'], { cwd: this.#path() });
  }
}
