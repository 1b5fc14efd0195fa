import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { scratchDir } from '@quorate/harness';
import { type Outcome, runProgram } from '../../command-line/testing/run-program.ts';
import { ClusterFolder } from '../cluster-folder.ts';
import { addHolder } from '../holders.ts';
import { runCert } from '../main.ts';

/** A cluster folder, and the commands on it. */
export class TestFolder {
  readonly root = join(scratchDir('cert'), 'cluster');

  /** Without it, the commands connect to no member, because most tests have addresses of other machines. */
  hasMembers = false;

  path(name: string): string {
    return join(this.root, name);
  }

  attempt(...args: string[]): Promise<Outcome> {
    const flags = [`--dir=${this.root}`, ...(this.hasMembers ? [] : ['--offline'])];
    return runProgram((program) => runCert([...args, ...flags], program));
  }

  /** Runs a command that must succeed, and returns its output. */
  async run(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.attempt(...args);
    assert.equal(code, 0, stdout + stderr);
    return stdout;
  }

  /** Runs a command that must fail and change no file. */
  async refuse(output: RegExp, ...args: string[]): Promise<void> {
    const before = this.files();
    const { code, stdout, stderr } = await this.attempt(...args);
    assert.match(stdout + stderr, output);
    assert.notEqual(code, 0);
    assert.deepEqual(this.files(), before);
  }

  /** Writes the certificate of a user without asking a cluster, as for a cluster that has lost its limits later. */
  async addUser(name: string, { isAnonymous = false } = {}): Promise<void> {
    const folder = await ClusterFolder.open(this.root);
    const record = (await folder.readRecord()) ?? assert.fail('the folder has no record');
    await folder.save(await addHolder(folder, record, { kind: 'user', name, isAnonymous, certificates: [] }));
  }

  certificate(name: string): X509Certificate {
    return new X509Certificate(readFileSync(this.path(name)));
  }

  /** Returns the contents of the files by their paths. */
  files(pattern = /./): Record<string, string> {
    if (statSync(this.root, { throwIfNoEntry: false }) === undefined) return {};
    const names = readdirSync(this.root, { recursive: true, encoding: 'utf8' }).map((name) =>
      name.replaceAll('\\', '/'),
    );
    const chosen = names.filter(
      (name) => pattern.test(name) && name !== 'ca/lock' && statSync(this.path(name)).isFile(),
    );
    return Object.fromEntries(chosen.map((name) => [name, readFileSync(this.path(name), 'latin1')]));
  }
}
