import { fileURLToPath } from 'node:url';
import {
  Child,
  type MemberOptions,
  prepareCluster,
  prepareServer,
  type RunningServer,
  spawnServer,
} from '@quorate/harness';
import type { Cluster, Member } from './cluster-types.ts';

/** The command of this project. */
export const quorate: string = fileURLToPath(new URL('../../../cli/bin/quorate', import.meta.url));

export interface DashboardCommand {
  readonly url: string;
  /** Waits for the link that signs in as the user of `--cert`. */
  secretLink(): Promise<string>;
  /** Returns what the command has written to its standard error. */
  log(): string;
  stop(): Promise<void>;
}

/** Runs `quorate dashboard` for a cluster. */
export async function startDashboardCommand(
  endpoints: readonly string[],
  flags: readonly string[] = [],
): Promise<DashboardCommand> {
  const args = ['dashboard', `--endpoints=${endpoints.join(',')}`, '--listen-addr=127.0.0.1:0', ...flags];
  const child = new Child(quorate, args);
  const [, url = ''] = await child.waitForLog(/is ready on (http:\S+)dashboard\//);
  const secretLink = async () => (await child.waitForLog(/(http:\S+\?secret=\S+)\n/))[1] ?? '';
  return { url, secretLink, log: () => child.stderr, stop: async () => void (await child.stop()) };
}

function memberOf(options: MemberOptions): Member {
  let server: RunningServer | undefined;
  return {
    name: options.membership.name,
    endpoint: `${options.clientScheme}://127.0.0.1:${options.clientPort}`,
    async start() {
      server = spawnServer(options);
      await server.child.waitForLog(/serving client traffic/);
    },
    kill: async () => server?.kill(),
  };
}

export interface ProcessClusterOptions {
  /** The program of the members: `quorate`, or an etcd. */
  readonly command: string;
  readonly members?: number;
  readonly flags?: Readonly<Record<string, string | number | boolean>>;
  /** Clients connect with TLS. The members make their certificates. */
  readonly isSecure?: boolean;
}

export interface ProcessCluster extends Cluster {
  /** The settings of the first members. */
  readonly prepared: readonly MemberOptions[];
  /** Starts one more member. The cluster must know it already, by its peer address and without a name. */
  join(name: string, peerUrl: string): Promise<void>;
}

/** Starts a cluster whose members are processes. */
export async function startProcessCluster({
  command,
  members: count = 1,
  flags = {},
  isSecure = false,
}: ProcessClusterOptions): Promise<ProcessCluster> {
  const allFlags = { logger: 'zap', ...(isSecure ? { 'auto-tls': true } : {}), ...flags };
  const extraArgs = Object.entries(allFlags).map(([flag, value]) => `--${flag}=${value}`);
  const common = { command, extraArgs, clientScheme: isSecure ? 'https' : 'http' } as const;
  const prepared = await prepareCluster(new Array(count).fill('quorate'), common);
  const members = prepared.map(memberOf);
  let { membership } = prepared[0] as MemberOptions;
  await Promise.all(members.map((member) => member.start()));
  return {
    members,
    prepared,
    endpoints: members.map(({ endpoint }) => endpoint),
    async join(name, peerUrl) {
      const initialCluster = `${membership.initialCluster},${name}=${peerUrl}`;
      membership = { ...membership, name, peerUrl, initialCluster, initialClusterState: 'existing' };
      const options = await prepareServer('quorate', { ...common, peerPort: Number(new URL(peerUrl).port) });
      const member = memberOf({ ...options, membership });
      members.push(member);
      await member.start();
    },
    stop: async () => void (await Promise.all(members.map((member) => member.kill()))),
  };
}
