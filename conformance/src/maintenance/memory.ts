import { readFileSync } from 'node:fs';
import { sleep, waitUntil } from '@quorate/harness';
import type { ClusterMember } from '../support/cluster-member.ts';

export const MEBIBYTE = 1024 * 1024;
const SETTLED_BYTES = MEBIBYTE;
const CHECK_INTERVAL_MS = 500;

/** Returns the resident memory of a process. */
export function residentBytes(member: ClusterMember): number {
  const status = readFileSync(`/proc/${member.server?.child.process.pid}/status`, 'utf8');
  return Number(/VmRSS:\s+(\d+) kB/.exec(status)?.[1]) * 1024;
}

/** Waits until the resident memory is stable, and returns it. */
export async function settledBytes(member: ClusterMember, timeoutMs: number): Promise<number> {
  let last = 0;
  await waitUntil('the memory to settle', timeoutMs, async () => {
    const now = residentBytes(member);
    const isSettled = Math.abs(now - last) < SETTLED_BYTES;
    last = now;
    await sleep(CHECK_INTERVAL_MS);
    return isSettled;
  });
  return last;
}
