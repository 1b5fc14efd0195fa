import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { type RunResult, run, serverProgram, waitUntil } from '@quorate/harness';
import { ClusterMember } from '../support/cluster-member.ts';

export const TIMEOUT_MS = 60_000;

/** An address with a data directory. Any member of any cluster may run there. */
export class Machine extends ClusterMember {
  /** The member gets its settings in a configuration file. */
  hasConfigFile = false;

  /** The usual settings of the member, by the names of their flags. */
  get settings(): [name: string, value: string][] {
    const client = `http://${this.endpoint}`;
    const given = this.flags.map((flag) => /^--([^=]+)=?(.*)$/.exec(flag) ?? []);
    return [
      ...new Map<string, string>([
        ['name', this.name],
        ['data-dir', this.dataDir],
        ['listen-client-urls', client],
        ['advertise-client-urls', client],
        ['listen-peer-urls', this.peerUrl],
        ['initial-advertise-peer-urls', this.peerUrl],
        ...given.map(([, name = '', value]) => [name, value || 'true'] as const),
      ]),
    ];
  }

  private get usualArgs(): string[] {
    if (!this.hasConfigFile) return this.settings.map(([name, value]) => `--${name}=${value}`);
    const path = `${this.dataDir}.yaml`;
    writeFileSync(path, this.settings.map(([name, value]) => `${name}: ${value}\n`).join(''));
    return [`--config-file=${path}`];
  }

  /** Runs `quorate recover` with the usual settings of the member. */
  tryRecover(flags: readonly string[], { givesSettings = true, killedAtRename = 0 } = {}): Promise<RunResult> {
    const program = serverProgram('quorate');
    assert.ok(program.found);
    const words = [program.command, ...program.args, 'recover', ...flags, ...(givesSettings ? this.usualArgs : [])];
    // strace counts the calls of each thread.
    const fault = `inject=/^rename:signal=KILL:when=${killedAtRename}`;
    const tracer = ['strace', '-f', '-o/dev/null', '-EUV_THREADPOOL_SIZE=1', '-e', 'trace=/^rename', '-e', fault];
    const [command = '', ...args] = killedAtRename === 0 ? words : [...tracer, ...words];
    return run(command, args, { timeoutMs: TIMEOUT_MS, stdin: '' });
  }

  /** Lets `quorate recover` carry out its plan, and returns its output. */
  async recover(...flags: readonly string[]): Promise<string> {
    const { exit, stdout, stderr } = await this.tryRecover(['--yes', ...flags]);
    assert.equal(exit, 0, `${stdout}${stderr}`);
    return stdout;
  }

  protected override argsOfStart(moreFlags: readonly string[]): string[] {
    return this.hasConfigFile ? this.usualArgs : super.argsOfStart(moreFlags);
  }

  /** The log of the current or the last process. */
  get log(): string {
    return this.server?.child.stderr ?? '';
  }

  /** Waits for a line in the log, and returns the texts of its fields, separated by line breaks. */
  async expectLog(pattern: RegExp): Promise<string> {
    const find = () => this.log.match(/^.*(?=\n)/gm)?.find((line) => pattern.test(line));
    await this.server?.child.waitForOutput(() => find() !== undefined, TIMEOUT_MS);
    const line = find();
    assert.ok(line !== undefined, `no log line of ${this.name} matches ${pattern}`);
    return line.startsWith('{') ? Object.values(JSON.parse(line)).join('\n') : line;
  }

  /** Repeats a put until it is acknowledged. */
  put(key: string, value: string): Promise<void> {
    const request = { key: Buffer.from(key), value: Buffer.from(value) };
    return waitUntil(`a put at ${this.name}`, TIMEOUT_MS, async () => (await this.call('KV.Put', request, 5000)).ok);
  }

  /** Repeats a linearizable read until it succeeds. Returns undefined if the key does not exist. */
  async get(key: string): Promise<string | undefined> {
    const { kvs } = await this.waitForRange(`a read at ${this.name}`, { key: Buffer.from(key) }, TIMEOUT_MS);
    return (kvs as { value: Buffer }[])[0]?.value.toString();
  }

  /** Starts a member that should refuse its files and exit. */
  startToFail(...moreFlags: readonly string[]): void {
    this.start(...moreFlags);
    this.allowExit();
  }

  /** The running member may end by itself. */
  allowExit(): void {
    void this.server?.child.expectExit();
  }
}
