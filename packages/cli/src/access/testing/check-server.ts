import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { silentLogger } from '@quorate/base';
import { waitUntil } from '@quorate/testing/network';
import { readProxyFlags } from '../../grpc-proxy/proxy-flags.ts';
import { startProxy } from '../../grpc-proxy/start-proxy.ts';
import { type Connection, connectGrpc, connectJson, connectWebSocket, readPage } from './connections.ts';
import { ofProxy } from './differences.ts';
import { runOpenCalls } from './open-calls.ts';
import { type Difference, runTable } from './run-table.ts';
import { Users } from './users.ts';

/**
 * Runs the tables against a new cluster with one member: by gRPC, by JSON, by WebSocket, and through Quorate's proxy.
 * The proxy of etcd is no reference, because it returns cached ranges to any caller and loses the codes of errors.
 */
export async function checkServer(
  t: TestContext,
  address: string,
  {
    byGrpc = [],
    byJson = [],
    checksOpenCalls = true,
    isGrpcOnly = false,
  }: {
    readonly byGrpc?: readonly Difference[];
    readonly byJson?: readonly Difference[];
    readonly checksOpenCalls?: boolean;
    /** Runs the table of methods only by gRPC. The open calls still use all connections. */
    readonly isGrpcOnly?: boolean;
  } = {},
): Promise<void> {
  // The member stores the cluster version by itself, which would look like the effect of a refused call.
  const hasVersion = async (): Promise<boolean> => !(await readPage(address, '/version')).includes('not_decided');
  await waitUntil('the cluster version', Number.POSITIVE_INFINITY, hasVersion);
  const config = readProxyFlags(['start', `--endpoints=${address}`, '--listen-addr=127.0.0.1:0']);
  assert.ok(!('text' in config));
  const proxy = await startProxy(config, silentLogger);
  const ofRoot = connectGrpc(address);
  const users = new Users(ofRoot);
  const proxied = [...ofProxy, ...byGrpc];
  const runs: [string, Connection, readonly Difference[]][] = [
    ['by gRPC', connectGrpc(address), byGrpc],
    ['by JSON', connectJson(address), byJson],
    ['by WebSocket', connectWebSocket(address), byJson],
    ['through the proxy, with the metadata token', connectGrpc(proxy.address), proxied],
    ['through the proxy, with the metadata authorization', connectGrpc(proxy.address, 'authorization'), proxied],
  ];
  const disconnect = (): void => {
    ofRoot.close();
    for (const [, connection] of runs) connection.close();
  };
  // A handler that throws never responds, so the test would otherwise wait until its timeout.
  process.on('uncaughtExceptionMonitor', disconnect);
  try {
    await users.create();
    for (const [name, connection, differences] of isGrpcOnly ? runs.slice(0, 1) : runs)
      await t.test(name, async () => assert.deepEqual(await runTable(connection, users, differences), []));
    if (!checksOpenCalls) return;
    const connections = new Map(runs.map(([name, connection]) => [name, connection]));
    await t.test('with streams that were opened before their callers lost the right', async () =>
      assert.deepEqual(await runOpenCalls(connections, users), []),
    );
  } finally {
    process.off('uncaughtExceptionMonitor', disconnect);
    disconnect();
    await proxy.stop();
  }
}
