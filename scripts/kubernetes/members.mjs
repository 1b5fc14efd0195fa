// Asks the member in each pod what it knows, through the JSON gateway.
import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { waitUntil } from '@quorate/testing/network';

/** @typedef {import('./pod.mjs').Pod} Pod */
/** @typedef {{ ID: string, name: string, isLearner?: boolean }} Listed */

const base64 = (/** @type {string} */ text) => Buffer.from(text).toString('base64');

export class Members {
  /** @type {string | undefined} */
  clusterId;

  /** @param {import('./stateful-set.mjs').StatefulSet} set @param {import('./https-client.mjs').HttpsClient} client */
  constructor(set, client) {
    this.set = set;
    this.client = client;
  }

  /** @param {Pod} pod @param {string} path @param {object} body @param {number} [timeoutMs] */
  call(pod, path, body = {}, timeoutMs = undefined) {
    return this.client.call(`https://${pod.address}:2379/v3/${path}`, body, timeoutMs);
  }

  /** Fails if the pod has another cluster id than any pod before. @param {Pod} pod @returns {Promise<Listed[]>} */
  async listOf(pod) {
    const response = await this.call(pod, 'cluster/member/list', {}, 2_000).catch(() => undefined);
    if (response === undefined) return [];
    this.clusterId ??= response.header.cluster_id;
    assert.equal(response.header.cluster_id, this.clusterId, `${pod.name} belongs to a second cluster`);
    return response.members;
  }

  /** Asks all pods for ever, also those that are not ready. */
  async watchClusterId() {
    for (; ; await setTimeout(1_000)) await Promise.all(this.set.pods.map((pod) => this.listOf(pod)));
  }

  /**
   * Waits until all pods are ready, and each lists exactly the pods as voters.
   * @returns the ids of the members by their ordinal
   */
  async whenWhole() {
    const { pods } = this.set;
    /** @type {(string | undefined)[]} */
    let ids = [];
    const idsIn = (/** @type {Listed[]} */ list) =>
      pods.map((pod) => list.find(({ name, isLearner }) => name === pod.name && !isLearner)?.ID);
    const isWhole = async () => {
      if (!pods.every((pod) => pod.isReady)) return false;
      const lists = await Promise.all(pods.map((pod) => this.listOf(pod)));
      ids = idsIn(lists[0]);
      const agrees = (/** @type {Listed[]} */ list) => list.length === pods.length && `${idsIn(list)}` === `${ids}`;
      return !ids.includes(undefined) && lists.every(agrees);
    };
    await waitUntil(`${pods.length} ready voters`, 120_000, isWhole, 250);
    return ids;
  }

  /** @returns the ordinal of the leader */
  async leader() {
    const statuses = await Promise.all(this.set.pods.map((pod) => this.call(pod, 'maintenance/status')));
    const ordinal = statuses.findIndex(({ header, leader }) => header.member_id === leader);
    assert.ok(ordinal >= 0, 'the cluster has no leader');
    return ordinal;
  }

  /** Reads the key in which kube-apiserver notes each of its compactions. */
  async compactions() {
    const { header, kvs } = await this.call(this.set.pods[0], 'kv/range', { key: base64('compact_rev_key') });
    const compacted = Number(Buffer.from(kvs?.[0].value ?? '', 'base64'));
    return { compacted, rounds: Number(kvs?.[0].version ?? 0), revision: Number(header.revision) };
  }

  /**
   * Fails unless all members have the same keys and history up to a revision.
   * @param {number} revision
   * @returns {Promise<{ kvs: { key: string, mod_revision: string }[], hash: number, compacted: number }>}
   */
  async contents(revision) {
    const read = async (/** @type {Pod} */ pod) => {
      const { kvs } = await this.call(pod, 'kv/range', { key: base64('\0'), range_end: base64('\0'), revision });
      const { hash, compact_revision } = await this.call(pod, 'maintenance/hashkv', { revision });
      return { kvs, hash, compacted: Number(compact_revision) };
    };
    const [first, ...others] = await Promise.all(this.set.pods.map(read));
    for (const other of others) assert.deepEqual(other, first, 'the members differ');
    return first;
  }
}
