import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { services } from '@quorate/api';
import type { Client } from '@quorate/client';
import type { Scenario, ScenarioCluster } from './scenario.ts';

const { Authenticate } = services.Auth.methods;
const credentials = { user: 'ann', password: 'password' };
const rejected = { name: 'AuthenticationError' };
const ttlSeconds = 2;
const waitMs = 20_000;

async function enableAuth(admin: Client): Promise<void> {
  await admin.auth.addUser('root', 'secret');
  await admin.auth.grantRole('root', 'root');
  await admin.auth.addUser(credentials.user, credentials.password);
  await admin.auth.addRole('owner');
  await admin.auth.grantPermission('owner', 'readWrite', { prefix: 'ann/' });
  await admin.auth.grantRole(credentials.user, 'owner');
  await admin.auth.enable();
}

/** Checks that writes and a watch continue after `endTokens`, and that the user has gained no rights. */
async function continueAfter(cluster: ScenarioCluster, endTokens: () => Promise<void>): Promise<void> {
  await enableAuth(cluster.connect());
  // Each client has its own token, so that the writer does not renew that of the watch.
  const [writer, watcher] = [cluster.connect({ credentials }), cluster.connect({ credentials })];
  const { revision } = await writer.put('ann/a', '1');
  const events = watcher.watch({ prefix: 'ann/' }, { fromRevision: revision })[Symbol.asyncIterator]();
  assert.equal((await events.next()).value?.current?.value, '1');
  await endTokens();
  // A read waits for the next connection and leader, whereas their change may lose a write.
  await writer.get('ann/a', { timeoutMs: waitMs });
  await writer.put('ann/a', '2');
  assert.equal((await events.next()).value?.current?.value, '2');
  await assert.rejects(writer.put('other', '1'), { name: 'PermissionDeniedError' });
  await assert.rejects(cluster.connect().get('ann/a'), rejected);
  await assert.rejects(cluster.connect({ credentials: { ...credentials, password: 'x' } }).get('ann/a'), rejected);
}

async function revokeTokens(cluster: ScenarioCluster): Promise<void> {
  const root = cluster.connect({ credentials: { user: 'root', password: 'secret' } });
  await root.auth.changePassword(credentials.user, credentials.password);
  // The restarts make the watch use its token again.
  for (const member of cluster.members) {
    await member.kill();
    await member.start();
  }
}

async function letTokensExpire(cluster: ScenarioCluster): Promise<void> {
  const request = Authenticate.request.create({ name: credentials.user, password: credentials.password });
  const { token } = await cluster.connect().call(Authenticate, request);
  const withoutRenewal = cluster.connect({ credentials: { token } });
  await withoutRenewal.get('ann/a');
  // Polling is not possible, because each use extends a token.
  await sleep(2.5 * ttlSeconds * 1000);
  await assert.rejects(withoutRenewal.get('ann/a'), rejected);
  for (const member of cluster.members) member.resetClients();
}

export const tokenScenarios: readonly Scenario[] = [
  { name: 'all members forget their tokens', run: (cluster) => continueAfter(cluster, () => revokeTokens(cluster)) },
  {
    name: 'its tokens expire',
    flags: { 'auth-token-ttl': ttlSeconds },
    run: (cluster) => continueAfter(cluster, () => letTokensExpire(cluster)),
  },
];
