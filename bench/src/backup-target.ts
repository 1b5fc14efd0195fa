import { type BackupStore, openStore } from '@quorate/backup/parts';
import type { Seaweed } from '@quorate/backup/testing';
import { silentLogger } from '@quorate/base';

/** A directory or a prefix in a bucket, with the variables that a command needs for it. */
export interface BackupTarget {
  readonly location: string;
  readonly env: NodeJS.ProcessEnv;
}

/** A segment holds the revisions after `low` up to `high`. The revision of a snapshot lies between the two. */
export interface RevisionFile {
  readonly name: string;
  readonly low: number;
  readonly high: number;
}

export const openFiles = ({ location, env }: BackupTarget): Promise<BackupStore> =>
  openStore(location, { env, logger: silentLogger });

export const directoryTarget = (location: string): BackupTarget => ({ location, env: process.env });

/** Drops the caller's own settings for S3, so that no command reaches another server. */
export function seaweedTarget({ target, env }: Seaweed, prefix: string): BackupTarget {
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('AWS_'));
  return { location: `${target}/${prefix}`, env: { ...Object.fromEntries(inherited), ...env } };
}

/** Lists the segments or snapshots of a timeline in ascending order. */
export async function listRevisionFiles(
  store: BackupStore,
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
