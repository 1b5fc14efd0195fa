import { readdirSync, readlinkSync } from 'node:fs';
import { type Child, type ServerKind, sleep, waitUntil } from '@quorate/harness';
import type { ClusterMember } from '../support/cluster-member.ts';
import { startTool, TIMEOUT_MS } from './support.ts';

/** The data directory on which two activities meet. */
export interface Site {
  readonly dataDir: string;
  readonly backup: string;
  /** The servers that were started on the directory, each with ports of its own. */
  readonly servers: readonly ClusterMember[];
  startServer(kind?: ServerKind): ClusterMember;
  /** Writes a key, which must exist afterwards if the server acknowledges it. */
  write(server: ClusterMember): Promise<void>;
}

export interface RunningActivity {
  readonly child: Child;
  /** Resolves when the work is done, has been refused or was killed. A server continues to run. */
  readonly done: Promise<unknown>;
}

export interface Activity {
  readonly name: string;
  /** The process has such a file open while it does the work. */
  readonly openFile: RegExp;
  readonly begin: (site: Site) => RunningActivity;
}

function tool(...args: readonly string[]): RunningActivity {
  const child = startTool('etcdutl', ...args);
  return { child, done: child.expectExit() };
}

function serve(site: Site, server: ClusterMember, work?: () => Promise<unknown>): RunningActivity {
  const run = async () => {
    await waitUntil('a start or a refusal', TIMEOUT_MS, async () => !server.isRunning || server.isHealthy());
    // The server may refuse a directory that the other activity uses.
    if (server.child.exit === 1) await server.child.expectExit();
    if (server.isRunning) await work?.();
    if (server.isRunning) await site.write(server);
  };
  return { child: server.child, done: run() };
}

const database = /\/snap\/db$/;
const copy = /db\.tmp/;

export const restore: Activity = {
  name: 'restore',
  openFile: database,
  begin: ({ backup, dataDir }) => tool('snapshot', 'restore', backup, `--data-dir=${dataDir}`),
};

/** The member lags so far that it needs a snapshot when it starts. */
export const installation: Activity = {
  name: 'snapshot installation',
  openFile: /\/tmp\d+$|\.snap\.db$/,
  begin: (site) => serve(site, site.servers[0] ?? site.startServer()),
};

export const activities: readonly Activity[] = [
  { name: 'start', openFile: database, begin: (site) => serve(site, site.startServer()) },
  {
    name: 'online defragmentation',
    openFile: copy,
    begin: (site) => {
      const server = site.servers[0] ?? site.startServer();
      return serve(site, server, () => server.call('Maintenance.Defragment', {}, TIMEOUT_MS));
    },
  },
  { name: 'offline defragmentation', openFile: copy, begin: ({ dataDir }) => tool('defrag', `--data-dir=${dataDir}`) },
  restore,
  {
    name: 'migrate',
    openFile: database,
    begin: ({ dataDir }) => tool('migrate', `--data-dir=${dataDir}`, '--target-version=3.6', '--force'),
  },
  { name: 'hashkv', openFile: database, begin: ({ dataDir }) => tool('hashkv', `${dataDir}/member/snap/db`) },
  { name: 'inspect', openFile: database, begin: ({ dataDir }) => tool('inspect', dataDir) },
  installation,
  { name: "etcd's start", openFile: database, begin: (site) => serve(site, site.startServer('etcd37')) },
];

/** Waits until the process is in the middle of its work. @returns false when that was over before it was seen */
export async function untilAtWork(
  { openFile }: Pick<Activity, 'openFile'>,
  { child, done }: RunningActivity,
): Promise<boolean> {
  const ended = done.then(() => true);
  while (!hasOpen(child, openFile)) if (await Promise.race([ended, sleep(1)])) return false;
  return true;
}

function hasOpen(child: Child, pattern: RegExp): boolean {
  const directory = `/proc/${child.process.pid}/fd`;
  try {
    return readdirSync(directory).some((fd) => pattern.test(readlinkSync(`${directory}/${fd}`)));
  } catch {
    // The process has closed a file meanwhile, or has ended.
    return false;
  }
}
