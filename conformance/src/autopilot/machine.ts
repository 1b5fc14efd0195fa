import assert from 'node:assert/strict';
import { spawnServer, waitUntil } from '@quorate/harness';
import { ClusterMember } from '../support/cluster-member.ts';

export const TIMEOUT_MS = 60_000;

/** An address with a data directory. Any member of any cluster may run there. */
export class Machine extends ClusterMember {
  /**
   * The flags of the next start, besides those for the name, the directory and the addresses. A later flag overrides an
   * earlier one.
   */
  flags: readonly string[] = [];
  /** The path of another build to run. */
  command: string | undefined;

  /** @param moreFlags apply only to this start */
  override start(...moreFlags: readonly string[]): void {
    const { kind, command, dataDir, clientPort, peerPort } = this;
    const own = [`--name=${this.name}`, `--initial-advertise-peer-urls=${this.peerUrl}`];
    const bootstrapArgs = [...own, ...this.flags, ...moreFlags];
    this.server = spawnServer({ kind, command, dataDir, clientPort, peerPort, bootstrapArgs });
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
}
