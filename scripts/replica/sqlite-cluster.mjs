// Three processes of the installed SQLite example, and clients that remember what the cluster has acknowledged.
import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { cpSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { freePorts } from '../../packages/testing/dist/network/ports.js';
import { until } from './project.mjs';

/** @typedef {import('./project.mjs').Project} Project */
/** @typedef {{ id: number, text: string }} Note */

export const ids = [1, 2, 3];
const clients = 4;
const retryMs = 50;

export class SqliteCluster {
  /**
   * The ids of the acknowledged notes by their keys. The id is undefined if the node no longer had the result.
   * @type {Map<number, number | undefined>}
   */
  acknowledged = new Map();
  /** The clients count their notes, and use the number as the idempotency key and as the beginning of the text. */
  lastKey = 0;
  kills = 0;
  /** @type {Record<number, import('./project.mjs').Child>} */
  #children = {};
  /** @type {Record<number, object>} */
  #options = {};
  #movedDirectories = 0;
  #project;
  #ports;
  #noteBytes;

  /**
   * Starts the nodes in a folder of their own, and waits until they serve.
   * @param {Project} project
   * @param {{ name: string, noteBytes: number, options: object }} settings
   */
  static async start(project, { name, noteBytes, options }) {
    const ports = await freePorts(6);
    const folder = join(project.folder, name);
    const example = readFileSync(join(project.folder, 'node_modules/@quorate/replica/examples/sqlite.mjs'), 'utf8')
      .replace("'@quorate/replica'", "'./sqlite-node.mjs'")
      .replace('8000 + id', `[${ports}][2 + id]`);
    mkdirSync(folder);
    writeFileSync(join(folder, 'sqlite.mjs'), example);
    cpSync(new URL('sqlite-node.mjs', import.meta.url), join(folder, 'sqlite-node.mjs'));
    const cluster = new SqliteCluster(project, folder, ports, noteBytes);
    for (const id of ids) cluster.start(id, { ...options, peers: cluster.peers });
    await cluster.callAll('read');
    return cluster;
  }

  /** @param {Project} project @param {string} folder @param {number[]} ports @param {number} noteBytes */
  constructor(project, folder, ports, noteBytes) {
    this.folder = folder;
    this.peers = Object.fromEntries(ids.map((id) => [id, `127.0.0.1:${ports[id - 1]}`]));
    this.#project = project;
    this.#ports = ports;
    this.#noteBytes = noteBytes;
  }

  /**
   * Later starts keep the options, except `from`, with which the node recovers first.
   * @param {number} id
   * @param {Record<string, unknown>} options
   */
  start(id, { from, ...options } = {}) {
    this.#options[id] = { ...this.#options[id], ...options };
    const argument = JSON.stringify({ ...this.#options[id], from });
    this.#children[id] = this.#project.startIn(this.folder, 'sqlite.mjs', id, argument);
  }

  /** @param {number[]} victims */
  async kill(...victims) {
    this.kills += victims.length;
    await Promise.all(victims.map((id) => this.#project.kill(this.#children[id])));
  }

  /** Moves the directory of a node aside and returns its new path. The database stays. @param {number} id */
  moveDirectory(id) {
    const path = join(this.folder, `moved-${++this.#movedDirectories}`);
    renameSync(join(this.folder, `notes-${id}`), path);
    return path;
  }

  /** Calls an action of sqlite-node.mjs. A node takes one call at a time. @param {number} id @param {unknown[]} call */
  async call(id, ...call) {
    this.#children[id].send(call);
    return (await once(this.#children[id], 'message'))[0][0];
  }

  /** @param {string} action */
  callAll(action) {
    return Promise.all(ids.map((id) => this.call(id, action)));
  }

  /**
   * Returns undefined if the node does not respond.
   * @param {number} id
   * @param {string} path
   * @param {RequestInit} [init]
   */
  request(id, path, init) {
    return fetch(`http://127.0.0.1:${this.#ports[2 + id]}${path}`, init)
      .then(async (response) => ({ status: response.status, text: await response.text() }))
      .catch(() => undefined);
  }

  /**
   * Sends a note to random nodes until a node acknowledges it. Version 2 removes the space at its beginning.
   * @param {number} key
   */
  async add(key) {
    const body = ` ${key}.`.padEnd(this.#noteBytes, 'x');
    const init = { method: 'POST', headers: { 'idempotency-key': String(key) }, body };
    for (;;) {
      const response = await this.request(randomInt(1, 4), '/', init);
      if (response?.status === 200) return void this.acknowledged.set(key, Number(response.text));
      if (response?.status === 409) return void this.acknowledged.set(key, undefined);
      await setTimeout(retryMs);
    }
  }

  /**
   * Adds notes while `work` runs, and then waits for the last responses. @template Value
   * @param {() => Promise<Value>} work
   */
  async underLoad(work) {
    let isOver = false;
    const runClient = async () => {
      while (!isOver) await this.add(++this.lastKey);
    };
    const result = work().finally(() => {
      isOver = true;
    });
    await Promise.all([result, ...Array.from({ length: clients }, runClient)]);
    return result;
  }

  /** Waits until the cluster has acknowledged further notes. @param {number} count */
  async progress(count) {
    const goal = this.acknowledged.size + count;
    await until(() => this.acknowledged.size >= goal);
  }

  /**
   * Checks that all nodes have the same notes, and each acknowledged note once.
   * @returns {Promise<Map<number, Note>>} the notes by their keys
   */
  async verify() {
    const acknowledged = [...this.acknowledged];
    /** @type {Note[][]} */
    const tables = await this.callAll('notes');
    // Under load the nodes read at different positions.
    const common = tables.reduce((one, other) => (one.length <= other.length ? one : other));
    for (const table of tables) assert.deepEqual(table.slice(0, common.length), common, 'the nodes differ');
    const notes = new Map(common.map((note) => [Number.parseInt(note.text, 10), note]));
    assert.equal(notes.size, common.length, 'a note exists twice');
    for (const [key, id] of acknowledged) {
      assert.ok(notes.has(key), `the acknowledged note ${key} is lost`);
      if (id !== undefined) assert.equal(notes.get(key)?.id, id, `note ${key} has another id than its response`);
    }
    return notes;
  }
}
