import { setTimeout as sleep } from 'node:timers/promises';
import { Child, launch, launchCluster, type RunningServer, waitUntil } from '@quorate/harness';
import { javaProgram, prepare } from './clients/programs.ts';
import type { Options } from './options.ts';
import type { Report } from './support/report.ts';

// Clients of jetcd wait in Lock and Campaign during a fault. Afterwards each of them must get the lock once and alone,
// and no key may be left.

const WAITERS = 12;
const OUTAGE_MS = 8_000;
const TIMEOUT_MS = 60_000;
const program = javaProgram('Waiters');

type Cluster = [RunningServer, ...RunningServer[]];

const faults: Record<string, (servers: Cluster) => Promise<void>> = {
  async 'a rolling restart'(servers) {
    for (const [index, server] of servers.entries()) {
      await server.stop();
      servers[index] = await launch(server.options);
    }
  },
  async 'an outage of the majority'(servers) {
    for (const { child } of servers.slice(1)) child.signal('SIGSTOP');
    await sleep(OUTAGE_MS);
    for (const { child } of servers.slice(1)) child.signal('SIGCONT');
    for (const server of servers) await server.waitHealthy();
  },
};

async function countKeys([server]: Cluster): Promise<number> {
  const { count } = await server.post<{ count?: string }>('kv/range', { key: btoa('job/'), range_end: btoa('job0') });
  return Number(count ?? 0);
}

/** Returns the lines that the waiters have printed. */
async function waitThrough(servers: Cluster, fault: (servers: Cluster) => Promise<void>): Promise<string[]> {
  await servers[0].put('job/holder', '');
  const urls = servers.map(({ clientUrl }) => clientUrl).join(',');
  const java = new Child(program.command, [...program.args, 'job', `${WAITERS}`, urls]);
  try {
    await waitUntil('all clients wait', TIMEOUT_MS, async () => (await countKeys(servers)) === WAITERS + 1);
    await fault(servers);
    const early = java.stdout.includes('acquired') ? ['failed to wait for the holder'] : [];
    await servers[0].post('lock/unlock', { key: btoa('job/holder') });
    await Promise.race([java.exited, sleep(TIMEOUT_MS, undefined, { ref: false })]);
    return [...early, ...java.stdout.split('\n')];
  } finally {
    await java.stop();
  }
}

export async function runLockWaitersSuite(options: Options, report: Report): Promise<void> {
  const problem = await prepare(program);
  if (problem !== undefined) return report.missing('lock-waiters', problem);
  for (const [name, fault] of Object.entries(faults)) {
    const servers = (await launchCluster(Array(3).fill(options.serverUnderTest), undefined)) as Cluster;
    try {
      const lines = await waitThrough(servers, fault);
      const matching = (pattern: RegExp) => lines.filter((line) => pattern.test(line));
      const [holders, left, problems] = [matching(/^acquired/).length, await countKeys(servers), matching(/^failed/)];
      if (matching(/^(acquired|releases)/).some((line, i) => line.startsWith('acquired') !== (i % 2 === 0)))
        problems.push('two clients have held the lock at once');
      const title = `lock-waiters: ${name}: ${holders} of ${WAITERS} get the lock, and ${left} keys are left`;
      if (holders === WAITERS && left === 0 && problems.length === 0) report.pass(title);
      else report.fail(title, problems.join('\n'));
    } finally {
      await Promise.all(servers.map((server) => server.kill()));
    }
  }
}
