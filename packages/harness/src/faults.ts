import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { PeerNetwork } from '@quorate/testing/network';
import { Child } from './process.ts';
import type { RunningServer } from './server.ts';

/**
 * Delays each sync of a running member, with strace. Returns the function that ends the delay.
 * @param options with `isLogOnly`, the delay affects only the files that the write-ahead log has now
 */
export async function slowDisk(
  { kind, child, dataDir }: RunningServer,
  delayMs: number,
  options: { isLogOnly?: boolean } = {},
): Promise<() => Promise<void>> {
  // Quorate syncs its log by writing with O_DSYNC.
  const calls = kind === 'quorate' ? 'fsync,fdatasync,pwrite64,pwritev' : 'fsync,fdatasync';
  const inject = `inject=${calls}:delay_exit=${Math.round(delayMs * 1000)}`;
  const log = join(dataDir, 'member', 'wal');
  const paths = options.isLogOnly ? readdirSync(log).flatMap((name) => ['-P', join(log, name)]) : [];
  // strace stops a traced thread at each system call. Quorate's main thread writes no file, so it stays untraced.
  const pid = String(child.pid);
  const threads = kind === 'quorate' ? readdirSync(`/proc/${pid}/task`).filter((id) => id !== pid) : [pid];
  const targets = [...(kind === 'quorate' ? [] : ['-f']), '-p', threads.join()];
  const args = ['-e', `trace=${calls}`, '-e', inject, '-o', '/dev/null', ...paths, ...targets];
  const strace = new Child('strace', args, { env: { LC_ALL: 'C' } });
  for (const id of threads) await strace.waitForLog(new RegExp(`Process ${id} attached`));
  return async () => void (await strace.stop());
}

/** Cuts the link between two members in both directions, until the network heals. */
export function cutLink(network: PeerNetwork, one: string, other: string, options: { reset?: boolean } = {}): void {
  network.block(one, other, options);
  network.block(other, one, options);
}
