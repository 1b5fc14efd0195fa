import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { silentLogger } from '@quorate/base';
import { waitUntil } from '@quorate/testing/network';
import { readProxyFlags } from '../../grpc-proxy/proxy-flags.ts';
import { startProxy } from '../../grpc-proxy/start-proxy.ts';
import { type Connection, connectGrpc, connectJson, readPage } from './connections.ts';
import { ofProxy } from './differences.ts';
import { type Difference, runTable } from './run-table.ts';
import { Users } from './users.ts';

/**
 * Runs the table against a new cluster with one member: by gRPC, by JSON, and through Quorate's proxy. The proxy of
 * etcd is no reference, because it returns cached ranges to any caller and loses the codes of errors.
 */
export async function checkServer(
  t: TestContext,
  address: string,
  {
    byGrpc = [],
    byJson = [],
  }: { readonly byGrpc?: readonly Difference[]; readonly byJson?: readonly Difference[] } = {},
): Promise<void> {
  // The member stores the cluster version by itself, which would look like the effect of a refused call.
  const hasVersion = async (): Promise<boolean> => !(await readPage(address, '/version')).includes('not_decided');
  await waitUntil('the cluster version', Number.POSITIVE_INFINITY, hasVersion);
  const config = readProxyFlags(['start', `--endpoints=${address}`, '--listen-addr=127.0.0.1:0']);
  assert.ok(!('text' in config));
  const proxy = await startProxy(config, silentLogger);
  const ofRoot = connectGrpc(address);
  const users = new Users(ofRoot);
  const check = (name: string, connection: Connection, differences: readonly Difference[]): Promise<void> =>
    t.test(name, async () => {
      const problems = await runTable(connection, users, differences).finally(() => connection.close());
      assert.deepEqual(problems, []);
    });
  try {
    await users.create();
    await check('by gRPC', connectGrpc(address), byGrpc);
    await check('by JSON', connectJson(address), byJson);
    for (const name of ['token', 'authorization'] as const)
      await check(`through the proxy, with the metadata ${name}`, connectGrpc(proxy.address, name), [
        ...ofProxy,
        ...byGrpc,
      ]);
  } finally {
    ofRoot.close();
    await proxy.stop();
  }
}
