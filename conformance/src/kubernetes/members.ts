import assert from 'node:assert/strict';
import { waitUntil } from '@quorate/harness';
import { HttpsClient } from './https-client.ts';
import type { Pod } from './pods.ts';

type Listed = { ID: string; name: string; isLearner?: boolean };

/** The fields of all responses that this file reads. */
interface Response extends Partial<Record<'leader' | 'hash' | 'compact_revision', string>> {
  header: Record<'cluster_id' | 'member_id' | 'revision', string>;
  members?: Listed[];
  kvs?: Record<'key' | 'value' | 'mod_revision', string>[];
}

/** Asks the member in each pod what it knows, through the JSON gateway. */
export function observeMembers(folder: string, podAt: (ordinal: number) => Pod | undefined) {
  let pods: Pod[] = [];
  let clusterId: string | undefined;
  const call = (pod: Pod | undefined, path: string, body = {}, timeoutMs?: number) =>
    new HttpsClient(folder, `https://${pod?.address}:2379/v3/`).call<Response>(path, body, timeoutMs);

  /** Fails if the pod has another cluster id than any pod before. */
  async function listOf(pod: Pod): Promise<Listed[]> {
    const response = await call(pod, 'cluster/member/list', {}, 2_000).catch(() => undefined);
    if (response === undefined) return [];
    clusterId ??= response.header.cluster_id;
    assert.equal(response.header.cluster_id, clusterId, `${pod.name} belongs to a second cluster`);
    return response.members ?? [];
  }
  // A second cluster may also appear in a pod that never becomes ready.
  setInterval(() => pods.forEach(listOf), 1_000);

  /** Waits until all pods are ready, and each lists exactly the pods as voters. Returns the ids by their ordinal. */
  async function whenWhole(replicas: number): Promise<(string | undefined)[]> {
    let ids: (string | undefined)[] = [];
    const idsIn = (list: Listed[] = []) =>
      pods.map((pod) => list.find(({ name, isLearner }) => name === pod.name && !isLearner)?.ID);
    const isWhole = async () => {
      pods = Array.from({ length: replicas }, (_, ordinal) => podAt(ordinal) ?? []).flat();
      if (pods.length < replicas || !pods.every((pod) => pod.isReady)) return false;
      const lists = await Promise.all(pods.map(listOf));
      ids = idsIn(lists[0]);
      return ids.every(Boolean) && lists.every((list) => list.length === pods.length && `${idsIn(list)}` === `${ids}`);
    };
    await waitUntil(`${replicas} ready voters`, 240_000, isWhole, 250);
    return ids;
  }

  /** Returns the ordinal of the leader. */
  async function leader(): Promise<number> {
    const statuses = await Promise.all(pods.map((pod) => call(pod, 'maintenance/status')));
    const ordinal = statuses.findIndex((status) => status.header.member_id === status.leader);
    return ordinal >= 0 ? ordinal : assert.fail('the cluster has no leader');
  }

  /** Reads the key in which kube-apiserver notes each of its compactions. */
  async function compactions() {
    const { header, kvs: [note] = [] } = await call(pods[0], 'kv/range', { key: btoa('compact_rev_key') });
    return { compacted: Number(atob(note?.value ?? '')), revision: Number(header.revision) };
  }

  /** Fails unless all members have the same keys and history up to a revision. */
  async function contents(revision: number) {
    const read = async (pod: Pod) => {
      const { kvs = [] } = await call(pod, 'kv/range', { key: btoa('\0'), range_end: btoa('\0'), revision });
      const { hash, compact_revision } = await call(pod, 'maintenance/hashkv', { revision });
      return { kvs, hash, compacted: Number(compact_revision) };
    };
    const [first = assert.fail('there is no pod'), ...others] = await Promise.all(pods.map(read));
    for (const other of others) assert.deepEqual(other, first, 'the members differ');
    return first;
  }

  return { whenWhole, leader, compactions, contents };
}
