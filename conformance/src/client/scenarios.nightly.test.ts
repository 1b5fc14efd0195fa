import { type TestContext, test } from 'node:test';
import { startTestCluster } from '@quorate/testing';
import { contentionScenarios } from './contention-scenarios.ts';
import { keyValueScenarios } from './key-value-scenarios.ts';
import { lockScenarios } from './lock-scenarios.ts';
import type { Scenario, ScenarioCluster, ScenarioMember } from './scenario.ts';
import { tokenScenarios } from './token-scenarios.ts';

async function start(t: TestContext, flags: Scenario['flags'] = {}): Promise<ScenarioCluster> {
  const cluster = await startTestCluster({ members: 3, flags });
  t.after(() => cluster.stop());
  return {
    members: cluster.members,
    leader: () => cluster.leader() as Promise<ScenarioMember>,
    reconnect: () => {
      for (const member of cluster.members) member.reconnect();
    },
    connect: ({ endpoints, ...options } = {}) => {
      const client = cluster.connect(options);
      if (endpoints !== undefined) client.setEndpoints(endpoints);
      return client;
    },
  };
}

for (const { name, flags, run } of [
  ...keyValueScenarios,
  ...lockScenarios,
  ...contentionScenarios,
  ...tokenScenarios,
]) {
  test(`the client continues when ${name}`, { timeout: 120_000 }, async (t) => {
    await run(await start(t, flags));
  });
}
