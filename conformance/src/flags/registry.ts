import {
  launchFresh,
  prepareCluster,
  type RunningServer,
  type ServerKind,
  spawnServer,
  waitUntil,
} from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Report } from '../support/report.ts';
import { errorText } from '../support/text.ts';
import type { FlagCase } from './cases.ts';

const prefix = '/_etcd/registry';

/** The tokens of clusters with one member. Each cluster needs its own token. */
export const singleMemberTokens = { reference: 'first-of-one', underTest: 'second-of-one' } as const;

/** Starts an etcd with discovery registries: a full one, one with an invalid size, and some with free places. */
export async function startRegistry(directory: string): Promise<RunningServer> {
  const server = await launchFresh('etcd37', directory);
  await put(server, 'bad/_config/size', 'x');
  await put(server, 'full/_config/size', '1');
  await put(server, 'full/members/1234', 'other=http://127.0.0.1:1');
  for (const token of Object.values(singleMemberTokens)) await put(server, `${token}/_config/size`, '1');
  await put(server, 'three/_config/size', '3');
  return server;
}

const put = (server: RunningServer, key: string, value: string) => server.put(`${prefix}/${key}`, value);

const listen = [
  '--name=a',
  '--listen-client-urls=http://127.0.0.1:%CLIENT',
  '--advertise-client-urls=http://127.0.0.1:%CLIENT',
  '--listen-peer-urls=http://127.0.0.1:%PEER',
  '--initial-advertise-peer-urls=http://127.0.0.1:%PEER',
  '--discovery-endpoints=%REGISTRY',
];

export const registryCases: readonly FlagCase[] = [
  ...['none', 'bad', 'full'].map((token) => ({ args: [...listen, `--discovery-token=${token}`] })),
  { args: [...listen, '--discovery-token=%TOKEN'], serves: true },
];

/** Checks that members of both kinds find each other with discovery and form one cluster. */
export async function checkDiscovery(registry: RunningServer, options: Options, report: Report): Promise<void> {
  const name = 'flags discovery: members of both kinds in one cluster';
  const kinds: readonly ServerKind[] = [options.serverUnderTest, 'etcd37', options.serverUnderTest];
  const discovery = ['--discovery-token=three', `--discovery-endpoints=${registry.clientUrl}`];
  const servers = (await prepareCluster(kinds)).map((member) => {
    const { name, peerUrl } = member.membership;
    return spawnServer({
      ...member,
      bootstrapArgs: [`--name=${name}`, `--initial-advertise-peer-urls=${peerUrl}`, ...discovery],
    });
  });
  try {
    await waitUntil('all members to know each other', 20_000, async () => {
      const counts = await Promise.all(servers.map(memberCount));
      return counts.every((count) => count === 3);
    });
    report.pass(name);
  } catch (error) {
    report.fail(name, [errorText(error), ...servers.map((server) => server.logTail(5))].join('\n'));
  } finally {
    for (const server of servers) await server.kill();
  }
}

async function memberCount(server: RunningServer): Promise<number> {
  try {
    const response = await fetch(`http://127.0.0.1:${server.peerPort}/members`, { signal: AbortSignal.timeout(2_000) });
    return ((await response.json()) as unknown[]).length;
  } catch {
    return 0;
  }
}
