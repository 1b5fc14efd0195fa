import assert from 'node:assert/strict';
import { randomInt, randomUUID } from 'node:crypto';
import { renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ids } from './examples.ts';
import type { Note, SqliteActions } from './nodes/sqlite-node.ts';
import { type Node, type Project, underLoad } from './project.ts';

type NodeOptions = Readonly<Record<string, unknown>>;

/** Three processes of the installed SQLite example, and clients that remember what the cluster has acknowledged. */
export class SqliteCluster {
  readonly project: Project;
  /** The ids of the acknowledged notes by their keys. The id is undefined if the node no longer had the result. */
  readonly acknowledged = new Map<number, number | undefined>();
  /** The clients count their notes, and use the number as the idempotency key and as the beginning of the text. */
  lastKey = 0;
  kills = 0;
  private readonly nodes = new Map<number, { node: Node<SqliteActions>; options: NodeOptions }>();
  private readonly noteBytes: number;
  private ports: number[] = [];

  constructor(project: Project, noteBytes: number) {
    this.project = project;
    this.noteBytes = noteBytes;
  }

  /** Starts the nodes, and waits until they serve. */
  async found(options: NodeOptions): Promise<this> {
    const redirect = (text: string) => text.replace("'@quorate/replica'", "'./sqlite-node.ts'");
    this.ports = await this.project.copyExample('sqlite.mjs', redirect);
    await Promise.all(ids.map((id) => this.start(id, options).call('read')));
    return this;
  }

  readonly node = (id: number): Node<SqliteActions> => this.nodes.get(id)?.node ?? assert.fail(`no node ${id}`);
  readonly peerUrl = (id: number): string => `127.0.0.1:${this.ports[id - 1]}`;
  readonly statuses = () => Promise.all(ids.map((id) => this.node(id).call('status')));

  /** Later starts keep the options, except `from`, with which the node recovers first. */
  start(id: number, { from, ...changes }: NodeOptions = {}): Node<SqliteActions> {
    const options = { ...this.nodes.get(id)?.options, ...changes };
    this.nodes.set(id, { node: this.project.start('sqlite.mjs', id, JSON.stringify({ ...options, from })), options });
    return this.node(id);
  }

  async kill(...victims: readonly number[]): Promise<void> {
    this.kills += victims.length;
    await Promise.all(victims.map((id) => this.node(id).kill()));
  }

  /** A node does not join a recovered cluster while its database has the notes of the earlier cluster. */
  removeDatabase(id: number): void {
    for (const suffix of ['', '-wal', '-shm'])
      rmSync(join(this.project.directory, `notes-${id}.db${suffix}`), { force: true });
  }

  /** Moves the directory of a node aside and returns its new path. The database stays. */
  moveDirectory(id: number): string {
    const path = join(this.project.directory, `moved-${randomUUID()}`);
    renameSync(join(this.project.directory, `notes-${id}`), path);
    return path;
  }

  /** Returns undefined if the node does not respond. */
  request(id: number, path: string, init?: RequestInit): Promise<{ status: number; text: string } | undefined> {
    return fetch(`http://127.0.0.1:${this.ports[2 + id]}${path}`, init)
      .then(async (response) => ({ status: response.status, text: await response.text() }))
      .catch(() => undefined);
  }

  /** Sends a note to random nodes until a node acknowledges it. Version 2 removes the space at its beginning. */
  add(key = ++this.lastKey): Promise<void> {
    const init = {
      method: 'POST',
      headers: { 'idempotency-key': `${key}` },
      body: ` ${key}.`.padEnd(this.noteBytes, 'x'),
    };
    const send = async () => {
      const { status, text } = (await this.request(randomInt(1, 4), '/', init)) ?? {};
      if (status !== 200 && status !== 409) return false;
      this.acknowledged.set(key, status === 200 ? Number(text) : undefined);
      return true;
    };
    return this.project.until(`note ${key}`, send, Infinity, 50);
  }

  underLoad<Value>(work: () => Promise<Value>): Promise<Value> {
    return underLoad(4, () => this.add(), work);
  }

  /** Waits until the cluster has acknowledged further notes. */
  progress(count: number, timeoutMs?: number): Promise<void> {
    const goal = this.acknowledged.size + count;
    return this.project.until(`${goal} notes`, () => this.acknowledged.size >= goal, timeoutMs);
  }

  /** Checks that all nodes have the same notes, and each acknowledged note once. Returns the notes by their keys. */
  async verify(): Promise<Map<number, Note>> {
    const acknowledged = [...this.acknowledged];
    const tables = await Promise.all(ids.map((id) => this.node(id).call('notes')));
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
