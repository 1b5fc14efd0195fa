import { startQuorate } from 'quorate';
import { startTestCluster } from 'quorate/testing';
import { expect, test, vi } from 'vitest';

test('a member runs inside a test', async () => {
  const member = await startQuorate({ inMemory: true });
  expect(await (await fetch(`${member.clientUrls[0]}/health`)).json()).toMatchObject({ health: 'true' });
  await member.stop();
});

test('a cluster runs under fake timers', { timeout: 30_000 }, async () => {
  vi.useFakeTimers();
  const cluster = await startTestCluster({ members: 3 });
  const client = cluster.connect();
  await client.put('greeting', 'hello');
  await (await cluster.leader()).kill();
  await cluster.leader();
  expect(await client.get('greeting')).toMatchObject({ value: 'hello' });
  await cluster.stop();
});
