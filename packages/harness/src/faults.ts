import type { PeerNetwork } from '@quorate/testing/network';
import { Child } from './process.ts';
import type { RunningServer } from './server.ts';

/** Delays each sync of a running member, with strace. Returns the function that ends the delay. */
export async function slowDisk({ kind, child }: RunningServer, delayMs: number): Promise<() => Promise<void>> {
  // Quorate syncs its log by writing with O_DSYNC. strace cannot tell these writes from those to the database.
  const calls = kind === 'quorate' ? 'fsync,fdatasync,pwrite64,pwritev' : 'fsync,fdatasync';
  const inject = `inject=${calls}:delay_exit=${Math.round(delayMs * 1000)}`;
  const args = ['-f', '-e', `trace=${calls}`, '-e', inject, '-o', '/dev/null', '-p', String(child.pid)];
  const strace = new Child('strace', args, { env: { LC_ALL: 'C' } });
  await strace.waitForLog(/Process \d+ attached/);
  return async () => void (await strace.stop());
}

/** Cuts the link between two members in both directions, until the network heals. */
export function cutLink(network: PeerNetwork, one: string, other: string, options: { reset?: boolean } = {}): void {
  network.block(one, other, options);
  network.block(other, one, options);
}
