import assert from 'node:assert/strict';
import { test } from 'node:test';
import { allMethods, loadMethods } from '@quorate/api';
import { startInMemory } from '../testing/servers.ts';
import { checkServer } from './testing/check-server.ts';
import { readPage } from './testing/connections.ts';
import { table } from './testing/table.ts';

test('a member serves exactly the callers that the table permits, and a refused call changes nothing', async (t) => {
  const { clientUrls } = await startInMemory(t, { quiet: true, flags: { 'bcrypt-cost': 4 } });
  const address = new URL(clientUrls[0] as string).host;
  await t.test('every method has a row', async () => {
    // The metrics name each method that the member has registered, even if no list of the API has that method.
    const metrics = await readPage(address, '/metrics');
    const labels = metrics.matchAll(/^grpc_server_started_total\{grpc_method="(\w+)",grpc_service="([\w.]+)"/gm);
    const served = [...labels].map(([, name, service]) => `/${service}/${name}`);
    const withRow = new Set(table.map(({ method }) => method.path));
    assert.deepEqual(new Set(served), withRow);
    assert.deepEqual(new Set([...allMethods, ...Object.values(loadMethods)].map(({ path }) => path)), withRow);
  });
  await checkServer(t, address, { isGrpcOnly: true });
});
