import type { PeerClient } from '@quorate/rafthttp';
import { compareVersions } from '@quorate/state-machine';

/**
 * Makes another member apply all that was committed before the call, which it can only do with a majority. etcd 3.5 and
 * later answer the question for a downgrade after a linearizable read, so this works with Go members too. It rejects
 * for a release before `versionMin`.
 */
export async function catchUpPeer(
  client: PeerClient,
  url: string,
  timeoutMs: number,
  versionMin = '3.5.0',
): Promise<void> {
  const { server } = await client.version(url, timeoutMs);
  if (compareVersions(server, versionMin) < 0) throw new Error(`${url} runs etcd ${server}`);
  await client.isDowngradeEnabled(url, timeoutMs);
}
