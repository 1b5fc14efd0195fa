import { silentLogger } from '@quorate/base';

/** A directory or a prefix in a bucket, with the variables that a command needs for it. */
export interface BackupTarget {
  readonly location: string;
  readonly env: NodeJS.ProcessEnv;
}

export interface Seaweed {
  readonly target: string;
  readonly env: NodeJS.ProcessEnv;
  readonly pid: number;
  stop(): Promise<void>;
}

/** The calls of `BackupStore` with which an observer reads and damages a target. */
export interface TargetFiles {
  list(folder: string): Promise<{ files: { name: string }[]; folders: string[] }>;
  read(name: string): AsyncIterable<Uint8Array>;
  write(name: string, content: Uint8Array): Promise<void>;
  remove(names: readonly string[]): Promise<void>;
  close(): void;
}

/** A segment holds the revisions after `low` up to `high`. The revision of a snapshot lies between the two. */
export interface RevisionFile {
  readonly name: string;
  readonly low: number;
  readonly high: number;
}

/** The package does not export these modules. */
const importFromBackup = (path: string) => import(new URL(`../../packages/backup/dist/${path}`, import.meta.url).href);

export async function startSeaweed(program: string): Promise<Seaweed> {
  return (await importFromBackup('testing/seaweedfs.js')).startSeaweed(program);
}

export async function openFiles({ location, env }: BackupTarget): Promise<TargetFiles> {
  return (await importFromBackup('node/stores/open-store.js')).openStore(location, { env, logger: silentLogger });
}

export const directoryTarget = (location: string): BackupTarget => ({ location, env: process.env });

/** Drops the caller's own settings for S3, so that no command reaches another server. */
export function seaweedTarget({ target, env }: Seaweed, prefix: string): BackupTarget {
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('AWS_'));
  return { location: `${target}/${prefix}`, env: { ...Object.fromEntries(inherited), ...env } };
}

/** Lists the segments or snapshots of a timeline in ascending order. */
export async function listRevisionFiles(
  store: TargetFiles,
  timeline: string,
  folder: 'changes' | 'snapshots',
): Promise<RevisionFile[]> {
  const { files } = await store.list(`${timeline}/${folder}`);
  const parsed = files.flatMap(({ name }) => {
    const match = /\/(\d+)-(\d+)-[^/]*$/.exec(name);
    return match === null ? [] : [{ name, low: Number(match[1]), high: Number(match[2]) }];
  });
  return parsed.sort((a, b) => a.low - b.low);
}
