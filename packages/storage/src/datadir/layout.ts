/** The paths of a member's files and directories. */
export interface DataDirectoryLayout {
  readonly root: string;
  readonly member: string;
  readonly snap: string;
  readonly wal: string;
  /** The bbolt file. */
  readonly database: string;
  /** Quorate programs lock this file while they use the directory. etcd locks the database instead. */
  readonly lock: string;
}

/**
 * Returns the paths below a data directory:
 *
 *     DATA-DIR/member/snap/db        mode 0600, directories 0700
 *     DATA-DIR/member/snap/*.snap
 *     DATA-DIR/member/wal/*.wal      or directly in the configured WAL directory
 */
export function layoutOf(dataDirectory: string, walDirectory?: string): DataDirectoryLayout {
  const root = dataDirectory.replace(/(?<=.)\/+$/, '');
  const member = `${root}/member`;
  return {
    root,
    member,
    snap: `${member}/snap`,
    wal:
      walDirectory === undefined || walDirectory === ''
        ? `${member}/wal`
        : walDirectory.replace(/(?<=.)\/+$|(?<=^[^/]*[^/:])\\$/, ''),
    database: `${member}/snap/db`,
    lock: `${member}/quorate.lock`,
  };
}

/**
 * Returns the layout of the data directory that has its database at `path`; undefined for other files, such as backups.
 */
export function layoutOfDatabase(path: string): DataDirectoryLayout | undefined {
  const root = /^(.*)[/\\]member[/\\]snap[/\\]db$/.exec(path)?.[1];
  return root === undefined ? undefined : layoutOf(root);
}

/** The directory below the root in which a restore writes a member, until that is complete. */
export const restoreDirectoryName = 'restore.tmp';

export const instanceFileName = 'quorate.instance';

/** Tells whether a name in a directory is that of files which a recovery has set aside within that directory. */
export const isInnerCopy = (name: string): boolean => /^aside-\d+$/.test(name);
