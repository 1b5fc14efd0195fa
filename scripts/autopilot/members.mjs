// Runs up to five members as processes, each with the same flags at every start.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { freePorts } from '@quorate/harness';

const quorate = fileURLToPath(new URL('../../bin/quorate', import.meta.url));
const wholeTimeoutMs = 300_000;

/** @typedef {{ ID: string, isLearner?: boolean, clientURLs?: string[] }} Listed */

export class Members {
  /** @type {import('node:child_process').ChildProcess[]} */
  children = [];
  /** The members as the cluster has listed them last. @type {Listed[]} */
  listed = [];
  /** The id that must be gone before the cluster counts as whole. @type {string | undefined} */
  lostId;

  /**
   * @param {string} folder
   * @param {number} quotaBytes
   * @param {string[]} urls
   * @param {string} [etcd] runs instead of Quorate
   */
  constructor(folder, quotaBytes, urls, etcd) {
    this.folder = folder;
    this.command = etcd === undefined ? [quorate, '--autopilot', '--join-token-file=token'] : [etcd];
    this.quotaBytes = quotaBytes;
    this.clientUrls = urls.slice(0, 5);
    this.peerUrls = urls.slice(5);
  }

  /** @param {string} folder @param {number} quotaBytes @param {string} [etcd] */
  static async create(folder, quotaBytes, etcd) {
    writeFileSync(join(folder, 'token'), crypto.randomUUID());
    const urls = (await freePorts(10)).map((port) => `http://127.0.0.1:${port}`);
    return new Members(folder, quotaBytes, urls, etcd);
  }

  get count() {
    return this.children.length;
  }

  /** @param {number} count */
  growTo(count) {
    while (this.count < count) this.start(this.count);
  }

  /** @param {number} index */
  start(index) {
    const [client, peer] = [this.clientUrls[index], this.peerUrls[index]];
    const flags = [
      ...[`--name=m${index}`, `--data-dir=m${index}`],
      ...[`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`],
      ...[`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`],
      `--initial-cluster=${this.peerUrls.slice(0, 3).map((url, i) => `m${i}=${url}`)}`,
      `--quota-backend-bytes=${this.quotaBytes}`,
    ];
    const log = openSync(join(this.folder, `m${index}.log`), 'a');
    const [program = '', ...first] = this.command;
    this.children[index] = spawn(program, [...first, ...flags], {
      cwd: this.folder,
      stdio: ['ignore', log, log],
    });
    closeSync(log);
  }

  /** @param {number} index */
  async kill(index) {
    const child = this.children[index];
    if (child?.kill('SIGKILL')) await once(child, 'exit');
  }

  async killAll() {
    await Promise.all(this.children.map((_, index) => this.kill(index)));
  }

  /** Expects a new id for this member. @param {number} index @returns its directory */
  lose(index) {
    this.lostId = this.listed.find(({ clientURLs }) => clientURLs?.[0] === this.clientUrls[index])?.ID;
    return join(this.folder, `m${index}`);
  }

  /** Waits until every member serves, and lists all as voters. */
  async whenWhole() {
    for (const endMs = performance.now() + wholeTimeoutMs; performance.now() < endMs; await setTimeout(200)) {
      const ended = this.children.findIndex(({ exitCode }) => exitCode !== null);
      if (ended >= 0) throw new Error(`m${ended} has ended`);
      const lists = await Promise.all(this.clientUrls.slice(0, this.count).map(listMembers));
      this.listed = lists[0] ?? [];
      const isVoter = (/** @type {Listed} */ { ID, isLearner }) => !isLearner && ID !== this.lostId;
      if (lists.every((list) => list.length === this.count && list.every(isVoter))) return;
    }
    throw new Error('the cluster has not become whole');
  }
}

/** @param {string} url @returns {Promise<Listed[]>} */
async function listMembers(url) {
  try {
    const request = { method: 'POST', body: '{}', signal: AbortSignal.timeout(1_000) };
    const response = await fetch(`${url}/v3/cluster/member/list`, request);
    return /** @type {{ members?: Listed[] }} */ (await response.json()).members ?? [];
  } catch {
    return [];
  }
}

/** @param {string} path */
const remove = (path) => rmSync(path, { recursive: true, force: true, maxRetries: 3 });

/** @type {Record<string, (members: Members, index: number) => Promise<void>>} */
export const faults = {
  'is killed and wiped': async (members, index) => {
    await members.kill(index);
    remove(members.lose(index));
    members.start(index);
  },
  'loses its log while it runs': async (members, index) => remove(join(members.lose(index), 'member/wal')),
  'is killed and its database damaged': async (members, index) => {
    await members.kill(index);
    const file = openSync(join(members.lose(index), 'member/snap/db'), 'r+');
    writeSync(file, Buffer.alloc(8192, 0xff), 0, 8192, 0);
    closeSync(file);
    members.start(index);
  },
  'loses its directory while it runs': async (members, index) => remove(members.lose(index)),
};
