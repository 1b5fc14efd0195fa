import assert from 'node:assert/strict';
import type { RunResult } from '@quorate/harness';
import { Lab } from '../lab/lab.ts';
import type { Machine } from '../lab/machine.ts';
import { copySources } from '../lab/sources.ts';

export const names = ['m1', 'm2', 'm3'] as const;
export const urlsOf = (scheme: string) => names.map((_, i) => `${scheme}://10.0.0.${i + 1}:2379`);
/** The answer to the questions for a password. */
export const password = 'new-password';

export interface LoadPlan {
  readonly urls: readonly string[];
  /** Without it, root uses its certificate. */
  readonly password?: string;
  /** Each member gets a client of its own, and new handshakes. */
  readonly isPerMember?: boolean;
}

const timeoutMs = 300_000;

/** The machines of the members, and the machine `admin`, on which the reader has a shell in a clone. */
export class Machines extends Lab {
  private readonly byName = new Map<string, Machine>();
  /** A shell keeps functions and variables, so each new shell repeats the lines that have set them. */
  private readonly prelude = new Set([
    'cd /share/clone',
    // All machines share the processors of one computer.
    'export ETCDCTL_DIAL_TIMEOUT=60s ETCDCTL_COMMAND_TIMEOUT=60s',
    // A loop that ends with `break` would have the exit code 0.
    'break() { exit 1; }',
  ]);

  async addAdmin(node: number): Promise<void> {
    await copySources(this.share('clone'));
    this.byName.set('admin', await this.boot('admin', 9, { node }));
  }

  async addMember(name: string, node: number | undefined): Promise<void> {
    this.byName.set(name, await this.boot(name, Number(name.slice(1)), { node }));
  }

  machine(name: string): Machine {
    return this.byName.get(name) ?? assert.fail(`there is no machine ${name}`);
  }

  onMembers(script: string): Promise<string[]> {
    return Promise.all(names.map((name) => this.machine(name).run(script, { timeoutMs })));
  }

  /** Waits until each member has told systemd that it serves clients. */
  async ready(): Promise<void> {
    for (const name of names) await this.machine(name).waitFor('systemctl is-active quorate');
  }

  /** Runs one line in the reader's shell. */
  attempt(line: string): Promise<RunResult> {
    const script = [...this.prelude, line].join('\n');
    if (/^\. |^\w+\(\) /.test(line)) this.prelude.add(line);
    return this.machine('admin').attempt(script, { stdin: `${password}\n${password}\n`, timeoutMs });
  }

  /** Runs lines that must succeed, and returns their output. */
  async run(script: string): Promise<string> {
    let output = '';
    for (const line of script.split('\n')) {
      const { exit, stdout, stderr } = await this.attempt(line);
      assert.equal(exit, 0, `${line} exits with ${exit}:\n${stdout}${stderr}`);
      output += stdout;
    }
    return output;
  }

  /** Runs a line that must fail with a matching output. */
  async refuse(line: string, output: RegExp): Promise<void> {
    const { exit, stdout, stderr } = await this.attempt(line);
    assert.notEqual(exit, 0, `${line} succeeds:\n${stdout}`);
    assert.match(stdout + stderr, output);
  }

  /** Runs `work` under a load, of which no request may fail. Returns the number of requests. */
  async underLoad(plan: LoadPlan, work: (advance: () => Promise<void>) => Promise<unknown>): Promise<number> {
    const program = '/repository/conformance/src/production/load-main.ts';
    const load = this.machine('admin').spawn(`cd /share/clone; node ${program} '${JSON.stringify(plan)}'`);
    let steps = 0;
    const advance = async () => {
      const line = `step ${++steps}\n`;
      load.process.stdin.write(line);
      assert.ok(await load.waitForOutput(() => load.stdout.includes(line), timeoutMs), load.log);
    };
    await advance();
    await work(advance);
    load.process.stdin.end();
    assert.equal(await load.exited, 0, load.log);
    return Number(/(\d+) requests/.exec(load.stdout)?.[1]);
  }
}
