import { test } from 'node:test';
import { startInMemory } from '../testing/servers.ts';
import { checkServer } from './testing/check-server.ts';

test('the gateway and the proxy serve exactly the callers that the table permits', async (t) => {
  const { clientUrls } = await startInMemory(t, { quiet: true, flags: { 'bcrypt-cost': 4 } });
  await checkServer(t, new URL(clientUrls[0] as string).host, { checksOpenCalls: false });
});
