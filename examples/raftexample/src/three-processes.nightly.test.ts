import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { Child, freePorts, scratchDir, waitUntil } from '@quorate/harness';

/* The session of README.md with real processes. Each test continues from the previous one. */

const main = fileURLToPath(new URL('./main.ts', import.meta.url));
const directory = scratchDir('raftexample');
const deadlineMs = 15_000;
/** These limits are so low that a node which was down needs a snapshot. */
const snapshots = ['--snapshot-count', '20', '--snapshot-catchup-entries', '5'];

/** The addresses of all nodes. */
interface Addresses {
  readonly ports: readonly number[];
  readonly peerUrls: readonly string[];
}

class Node {
  readonly id: number;
  readonly url: string;
  readonly peerUrl: string;
  readonly child: Child;

  /** @param clusterSize the number of nodes in its --cluster flag */
  constructor({ ports, peerUrls }: Addresses, id: number, clusterSize = 3, flags: readonly string[] = []) {
    this.id = id;
    const port = ports[id - 1] as number;
    this.url = `http://127.0.0.1:${port}`;
    this.peerUrl = peerUrls[id - 1] as string;
    const cluster = peerUrls.slice(0, clusterSize).join(',');
    const args = ['--id', String(id), '--cluster', cluster, '--port', String(port), ...snapshots, ...flags];
    this.child = new Child(process.execPath, [main, ...args], { cwd: directory });
  }

  async request(method: string, path: string, body?: string): Promise<{ status: number; text: string }> {
    const signal = AbortSignal.timeout(deadlineMs);
    const response = await fetch(this.url + path, { method, signal, ...(body === undefined ? {} : { body }) });
    return { status: response.status, text: await response.text() };
  }

  async has(key: string, value: string): Promise<boolean> {
    const { status, text } = await this.request('GET', key);
    return status === 200 && text === value;
  }
}

const nodes = new Map<number, Node>();
let addresses: Addresses;

function node(id: number): Node {
  return nodes.get(id) as Node;
}

function running(): Node[] {
  return [...nodes.values()].filter(({ child }) => child.exit === undefined);
}

function start(id: number, clusterSize?: number, flags?: readonly string[]): Node {
  const started = new Node(addresses, id, clusterSize, flags);
  nodes.set(id, started);
  return started;
}

/** Treats an unreachable node as an unfulfilled condition. */
async function isFulfilled(condition: () => boolean | Promise<boolean>): Promise<boolean> {
  try {
    return await condition();
  } catch (error) {
    if (error instanceof TypeError && error.message === 'fetch failed') return false;
    throw error;
  }
}

async function until(description: string, condition: () => boolean | Promise<boolean>): Promise<void> {
  await waitUntil(description, deadlineMs, () => isFulfilled(condition)).catch((error: Error) => {
    const logs = [...nodes.values()].map(({ id, child }) => `node ${id}:\n${child.log.slice(-3000)}`);
    throw new Error(`${error.message}\n${logs.join('\n')}`);
  });
}

/** Repeats the proposal until the node has the value, because a proposal may be lost together with its leader. */
async function put(at: Node, key: string, value: string): Promise<void> {
  let proposedMs = Number.NEGATIVE_INFINITY;
  await until(`${key} is put`, async () => {
    if (Date.now() - proposedMs > 1000) {
      await at.request('PUT', key, value);
      proposedMs = Date.now();
    }
    return at.has(key, value);
  });
}

/** Returns the newest leader that the logs of the running nodes mention. */
function leader(): number {
  let newest = { id: 0, term: 0 };
  for (const { child } of running()) {
    for (const [, id, term] of child.log.matchAll(
      /(?:elected leader|changed leader from \w+ to) (\w+) at term (\d+)/g,
    )) {
      if (Number(term) > newest.term) newest = { id: Number(id), term: Number(term) };
    }
  }
  return newest.id;
}

before(async () => {
  const ports = await freePorts(8);
  addresses = { ports: ports.slice(0, 4), peerUrls: ports.slice(4).map((port) => `http://127.0.0.1:${port}`) };
});

describe('three processes', { timeout: 120_000 }, () => {
  test('a value that is put on one node can be read on all', async () => {
    for (const id of [1, 2, 3]) start(id);
    await until('there is a leader', () => leader() > 0);
    assert.deepEqual(await node(1).request('PUT', '/my-key', 'hello'), { status: 204, text: '' });
    for (const each of running()) await until('the value arrives', () => each.has('/my-key', 'hello'));
    assert.equal((await node(2).request('GET', '/other')).status, 404);
  });

  let killed = 0;

  test('two nodes continue after the leader was killed', async () => {
    killed = leader();
    await node(killed).child.stop('SIGKILL');
    const [one, other] = running() as [Node, Node];
    await put(one, '/my-key', 'still there');
    await until('it arrives', () => other.has('/my-key', 'still there'));
    // These are more entries than the others keep.
    for (let i = 0; i < 60; i++) await other.request('PUT', `/many-${i % 10}`, String(i));
    await put(other, '/last', 'of many');
  });

  test('a restarted node receives the missing entries as a snapshot', async () => {
    const restarted = start(killed);
    await until('it has caught up', () => restarted.has('/last', 'of many'));
    assert.ok(await restarted.has('/my-key', 'still there'));
    assert.match(restarted.child.log, /received and saved database snapshot/);
    assert.ok(readdirSync(join(directory, `raftexample-${killed}-snap`)).length > 0);
  });

  test('a fourth node is added, joins and accepts writes', async () => {
    const url = addresses.peerUrls[3] as string;
    assert.deepEqual(await node(1).request('POST', '/4', url), { status: 204, text: '' });
    const fourth = start(4, 4, ['--join']);
    await until('it has caught up', () => fourth.has('/last', 'of many'));
    await put(fourth, '/from-4', 'four');
    await until('the others have it', () => node(2).has('/from-4', 'four'));
  });

  test('a removed node stops', async () => {
    assert.deepEqual(await node(1).request('DELETE', '/4'), { status: 204, text: '' });
    assert.equal(await node(4).child.exited, 0);
    await put(node(1), '/after-4', 'three');
  });

  test('a removed leader stops, and the other two nodes elect a new one', async () => {
    const removed = leader();
    const rest = running().filter(({ id }) => id !== removed);
    assert.equal((await (rest[0] as Node).request('DELETE', `/${removed}`)).status, 204);
    assert.equal(await node(removed).child.exited, 0);
    await until('there is another leader', () => leader() !== removed && leader() > 0);
    await put(rest[0] as Node, '/after-leader', 'two');
    await until('it arrives', () => (rest[1] as Node).has('/after-leader', 'two'));
  });

  test('all nodes keep their data after a restart', async () => {
    const ids = running().map(({ id }) => id);
    for (const id of ids) assert.equal(await node(id).child.stop('SIGTERM'), 0);
    for (const id of ids) start(id);
    await put(node(ids[0] as number), '/after-all', 'yes');
    for (const [key, value] of [
      ['/my-key', 'still there'],
      ['/last', 'of many'],
      ['/from-4', 'four'],
      ['/after-leader', 'two'],
    ] as const) {
      await until(`${key} is restored`, () => node(ids[1] as number).has(key, value));
    }
    const restarted = await node(ids[0] as number).request('POST', '/4', addresses.peerUrls[3]);
    assert.deepEqual(restarted, { status: 400, text: 'node 4 was removed: a new node needs a new id\n' });
  });
});
