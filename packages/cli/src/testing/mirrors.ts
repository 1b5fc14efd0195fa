import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { connect as connectSocket, createServer } from 'node:net';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { type Client, connect } from '@quorate/client';
import { bundleDir, Child, launch, prepareServer, run, scratchDir, toolProgram, waitUntil } from '@quorate/harness';
import { listenOnLoopback } from './servers.ts';

type Kind = 'quorate' | 'etcd37';

export const until = (what: string, condition: () => Promise<boolean>) => waitUntil(what, 30_000, condition);

export const kill = (child: Child) => child.stop('SIGKILL');

/** Returns the keys with a prefix, without that prefix. */
export const keysOf = async (client: Client, prefix = 'k/'): Promise<string[]> =>
  (await client.range({ prefix }).toArray()).map(({ key }) => key.slice(prefix.length));

/** Returns the revision of the position in the default key. */
export async function positionOf(client: Client): Promise<number | undefined> {
  const [stored] = await client.range({ prefix: '__quorate/mirror/' }).toArray();
  return stored && JSON.parse(stored.value).position.source.revision;
}

async function startMember(t: TestContext, kind: Kind, extraArgs: readonly string[] = []) {
  const options = await prepareServer(kind, { extraArgs });
  let server = await launch(options);
  const url = server.clientUrl;
  const client = connect(url);
  t.after(() => client.close().then(() => server.kill()));
  const restart = async (whileDown?: () => Promise<void>) => {
    await server.kill();
    await whileDown?.();
    server = await launch(options);
    // A write of the test must not meet the old connection.
    await client.count('k/');
  };
  const removeData = async () => rmSync(options.dataDir, { recursive: true });
  return {
    url,
    port: options.clientPort,
    client,
    restart,
    empty: () => restart(removeData),
    /** Returns a function that restores the snapshot. */
    async saveSnapshot() {
      const file = join(scratchDir('mirror'), 'snapshot');
      await writeFile(file, client.maintenance.snapshot());
      const tool = toolProgram('etcdutl', kind === 'quorate' ? 'quorate' : '3.7');
      const peer = `http://127.0.0.1:${options.peerPort}`;
      const flags = ['--name=node1', `--initial-cluster=node1=${peer}`, `--initial-advertise-peer-urls=${peer}`];
      const words = ['snapshot', 'restore', file, `--data-dir=${options.dataDir}`, ...flags];
      return () =>
        restart(async () => {
          assert.ok(tool.found);
          await removeData();
          const { exit, stderr } = await run(tool.command, [...tool.args, ...words]);
          assert.equal(exit, 0, stderr);
        });
    },
    /** Adds `user:secret`, who may use only a prefix, and returns a client of root. */
    async addUser(prefix: string) {
      for (const name of ['root', 'user']) {
        await client.auth.addUser(name, 'secret');
        await client.auth.addRole(name);
        await client.auth.grantRole(name, name);
      }
      await client.auth.grantPermission('user', 'readWrite', { prefix });
      await client.auth.enable();
      const root = connect(url, { credentials: { user: 'root', password: 'secret' } });
      t.after(() => root.close());
      return root;
    },
  };
}

interface MirrorOptions {
  readonly flags?: readonly string[];
  readonly from?: string;
  readonly to?: string;
  readonly env?: Record<string, string>;
}

/** Starts two members. By default, a mirror copies the prefix `k/` between them, and has an empty home directory. */
export async function setUp(t: TestContext, kind: Kind = 'quorate', targetArgs?: readonly string[]) {
  const [one, other] = await Promise.all([startMember(t, kind), startMember(t, kind, targetArgs)]);
  const [source, target] = [one.client, other.client];
  const start = ({ flags = [], from = one.url, to = other.url, env }: MirrorOptions = {}) => {
    const words = [
      join(bundleDir, 'ctl.cjs'),
      'ctl',
      'make-mirror',
      '--prefix=k/',
      `--endpoints=${from}`,
      ...flags,
      to,
    ];
    const child = new Child(process.execPath, words, { env: { XDG_STATE_HOME: scratchDir('mirror'), ...env } });
    t.after(() => child.signal('SIGKILL'));
    return child;
  };
  let rounds = 0;
  /** Returns when the mirror has copied all earlier changes. */
  const whenCopied = async (reader = target) => {
    const value = String(++rounds);
    await source.put('k/~', value);
    await until('the copy', async () => (await reader.get('k/~'))?.value === value);
  };
  const mirrorOnce = async (...flags: string[]) => {
    const child = start({ flags });
    // The second change passes through the watch.
    for (let i = 0; i < 2; i++) await whenCopied();
    await kill(child);
  };
  const refusal = async (child = start()) => {
    await until('the exit', async () => child.exit !== undefined);
    assert.equal(await child.expectExit(), 1);
    assert.match(child.stderr, /--unknown-keys=keep.*--unknown-keys=delete/s);
    return child.stderr;
  };
  const compact = async () => source.compact((await source.put('other', '')).revision);
  return { members: { source: one, target: other }, source, target, start, whenCopied, mirrorOnce, refusal, compact };
}

/** Forwards connections to a port. */
export async function startRelay(t: TestContext, port: number) {
  let fault: { readonly lost: string; readonly text: string; readonly resolve: () => void } | undefined;
  const server = createServer((inner) => {
    const outer = connectSocket(port, '127.0.0.1');
    let lost: string | undefined;
    inner.on('data', (chunk) => {
      if (fault !== undefined && chunk.includes(fault.text)) {
        fault.resolve();
        [lost, fault] = [fault.lost, undefined];
      }
      if (lost !== 'request') outer.write(chunk);
    });
    outer.on('data', (chunk) => lost === undefined && inner.write(chunk));
    inner.on('error', () => {}).on('close', () => outer.destroy());
    outer.on('error', () => {}).on('close', () => inner.destroy());
  });
  return {
    url: `http://127.0.0.1:${await listenOnLoopback(t, server)}`,
    /** Drops the next request with this text or its response, and all that follows on that connection. */
    lose: (lost: 'request' | 'response', text: string) =>
      new Promise<void>((resolve) => {
        fault = { lost, text, resolve };
      }),
  };
}
