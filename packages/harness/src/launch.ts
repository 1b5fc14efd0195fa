import { mkdirSync, mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type PeerNetwork, reservePorts } from '@quorate/testing/network';
import { scratchDir } from './clean-up.ts';
import type { ServerKind } from './programs.ts';
import { type LaunchOptions, type Membership, type RunningServer, spawnServer } from './server.ts';

/** Returns free loopback ports. No other test gets them until this process ends. */
export const freePorts = async (count: number): Promise<number[]> => (await reservePorts(count)).ports;

export const freePort = async (): Promise<number> => (await freePorts(1))[0] as number;

/** Completes the options of a server with free ports and a new data directory. */
export async function prepareServer(kind: ServerKind, options: Partial<LaunchOptions> = {}): Promise<LaunchOptions> {
  const {
    dataDir = join(scratchDir(kind), 'data'),
    clientPort = await freePort(),
    peerPort = await freePort(),
  } = options;
  return { ...options, kind, dataDir, clientPort, peerPort };
}

export interface PeerOptions {
  readonly peerScheme?: 'http' | 'https';
  /** With a network, each member advertises the URL of a proxy. */
  readonly network?: PeerNetwork | undefined;
}

export type MemberOptions = LaunchOptions & { readonly membership: Membership };

/** Returns the options of the members of a new cluster. Their names are member-1, member-2 and so on. */
export async function prepareCluster(
  kinds: readonly ServerKind[],
  { peerScheme = 'http', network, ...common }: Partial<LaunchOptions> & PeerOptions = {},
): Promise<MemberOptions[]> {
  const members = await Promise.all(
    kinds.map(async (kind, index) => {
      const [name, options] = [`member-${index + 1}`, await prepareServer(kind, common)];
      const port = (await network?.add(name, options.peerPort)) ?? options.peerPort;
      return { name, options, peerUrl: `${peerScheme}://127.0.0.1:${port}` };
    }),
  );
  const initialCluster = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',');
  return members.map(({ name, options, peerUrl }) => ({
    ...options,
    membership: { name, peerUrl, initialCluster, initialClusterState: 'new', token: 'etcd-cluster' },
  }));
}

/** Starts a server and waits until it serves clients. Throws an error with the last log lines if it does not. */
export async function launch(options: LaunchOptions): Promise<RunningServer> {
  const server = spawnServer(options);
  await server.waitHealthy();
  return server;
}

/** Starts a server with free ports and a new data directory below `parent`. */
export async function launchFresh(
  kind: ServerKind,
  parent: string,
  extraArgs: readonly string[] = [],
): Promise<RunningServer> {
  mkdirSync(parent, { recursive: true });
  return launch(await prepareServer(kind, { dataDir: mkdtempSync(join(parent, `${kind}-`)), extraArgs }));
}

/** Starts a new cluster whose links `network` can delay and cut. Without a network, the members connect directly. */
export async function launchCluster(
  kinds: readonly ServerKind[],
  network: PeerNetwork | undefined,
  options: Partial<LaunchOptions> = {},
): Promise<RunningServer[]> {
  const servers = await Promise.all((await prepareCluster(kinds, { ...options, network })).map(launch));
  const list = await servers[0]?.post<{ members: { ID: string; name: string }[] }>('cluster/member/list', {
    linearizable: true,
  });
  for (const { ID, name } of list?.members ?? []) network?.identify(BigInt(ID).toString(16), name);
  return servers;
}

/** Starts a server and kills it with kill -9 after a time, whether it serves or not. */
export async function startAndKill(options: LaunchOptions, afterMs: number): Promise<void> {
  const server = spawnServer(options);
  await sleep(afterMs);
  await server.kill();
}
