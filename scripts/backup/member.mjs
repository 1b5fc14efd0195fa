// Runs a cluster of one member, Quorate or etcd, as a process that keeps its ports over restarts.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { reusablePorts, waitUntil } from '@quorate/testing/network';
import { killAtExit } from '../../bench/dist/backup-job.js';

export class Member {
  /** @type {import('node:child_process').ChildProcess | undefined} */
  child;
  /** Another token gives a new cluster another id. */
  token = 'etcd-cluster';

  /** @param {string} dataDir @param {number[]} ports */
  constructor(dataDir, [clientPort, peerPort]) {
    this.dataDir = dataDir;
    this.url = `http://127.0.0.1:${clientPort}`;
    this.peerUrl = `http://127.0.0.1:${peerPort}`;
  }

  /** @param {string} dataDir */
  static async create(dataDir) {
    return new Member(dataDir, await reusablePorts(2));
  }

  /** The flags that a server and a restore have in common. */
  get directoryFlags() {
    return [
      ...[`--data-dir=${this.dataDir}`, '--name=m'],
      ...[`--initial-cluster=m=${this.peerUrl}`, `--initial-advertise-peer-urls=${this.peerUrl}`],
    ];
  }

  /** Starts the server and waits until it serves. @param {string} program */
  async start(program) {
    const flags = [
      ...this.directoryFlags,
      ...[`--listen-client-urls=${this.url}`, `--advertise-client-urls=${this.url}`],
      ...[`--listen-peer-urls=${this.peerUrl}`, `--initial-cluster-token=${this.token}`],
      // etcd waits for an election timeout even if it is the only member.
      ...['--heartbeat-interval=10', '--election-timeout=100'],
    ];
    const log = openSync(`${this.dataDir}.log`, 'a');
    const child = spawn(program, flags, { stdio: ['ignore', log, log] });
    closeSync(log);
    this.child = child;
    await once(child, 'spawn');
    killAtExit(child);
    await waitUntil(`${program} to serve`, 60_000, () => {
      assert.equal(child.exitCode, null, `${program} has ended: see ${this.dataDir}.log`);
      return fetch(`${this.url}/health`, { signal: AbortSignal.timeout(5_000) }).then(
        async (response) => (await response.text()).includes('true'),
        () => false,
      );
    });
  }

  async kill() {
    if (this.child?.pid !== undefined && this.child.kill('SIGKILL')) await once(this.child, 'exit');
  }
}
