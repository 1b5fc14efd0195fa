import { Child } from '@quorate/harness';
import type { ClientProgram } from './programs.ts';

/**
 * Runs a program that watches a prefix with one client library. The last arguments of the program are host:port, the
 * prefix and the first revision. The program prints these lines:
 *
 *     event REVISION    for each event that the library delivers
 *     retry REASON      if the watch is interrupted, and the program or the library will resume it
 *     error REASON      if the watch has ended
 */
export class Watcher {
  private readonly child: Child;

  constructor({ command, args }: ClientProgram, endpoint: string, prefix: string, revision: number) {
    this.child = new Child(command, [...args, endpoint, prefix, String(revision)]);
  }

  /** The revisions of the events, in the order of their delivery. */
  get revisions(): number[] {
    return this.printed('event').map(Number);
  }

  /** Waits until the revisions meet a condition. Returns the reason if the watch ends or the timeout expires first. */
  async waitFor(condition: (revisions: readonly number[]) => boolean, timeoutMs: number): Promise<string | undefined> {
    const { child } = this;
    await child.waitForOutput(() => condition(this.revisions) || this.printed('error').length > 0, timeoutMs);
    if (condition(this.revisions)) return undefined;
    const [error] = this.printed('error');
    const lastRetry = this.printed('retry').at(-1) ?? 'none';
    const end = child.exit === undefined ? 'timeout' : `exit ${child.exit}: ${child.stderr.slice(-1000)}`;
    return `${error ?? end} (last retry: ${lastRetry})`;
  }

  async stop(): Promise<void> {
    await this.child.stop('SIGKILL');
  }

  private printed(word: 'event' | 'retry' | 'error'): string[] {
    // The text after the last line break is an incomplete line.
    const lines = this.child.stdout.split('\n').slice(0, -1);
    return lines.filter((line) => line.startsWith(`${word} `)).map((line) => line.slice(word.length + 1));
  }
}
