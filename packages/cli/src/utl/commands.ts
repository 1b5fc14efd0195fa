import type { Command, Invocation } from '../command-line/command.ts';
import { completionCommand } from '../command-line/completion.ts';
import type { Flag } from '../command-line/flag.ts';
import { helpCommand } from '../command-line/help-command.ts';
import { formatFlag } from '../command-line/output.ts';

const dataDirFlag: Flag = {
  name: 'data-dir',
  kind: 'string',
  isRequired: true,
  meaning: 'the data directory of a member that is not running',
};

/** Describe the member that a restore creates. */
export const newMemberFlags: readonly Flag[] = [
  { name: 'wal-dir', kind: 'string', meaning: 'the new directory for the log; by default in the data directory' },
  { name: 'name', kind: 'string', default: 'default', meaning: 'the name of this member' },
  {
    name: 'initial-cluster',
    kind: 'string',
    default: 'default=http://localhost:2380',
    meaning: 'all members of the new cluster, as NAME=PEER-URL,…',
  },
  {
    name: 'initial-cluster-token',
    kind: 'string',
    default: 'etcd-cluster',
    meaning: 'a text that makes the ids of the new cluster unique',
  },
  {
    name: 'initial-advertise-peer-urls',
    kind: 'string',
    default: 'http://localhost:2380',
    meaning: 'the peer URLs of this member, as in --initial-cluster',
  },
];

const restoreFlags: readonly Flag[] = [
  {
    name: 'data-dir',
    kind: 'string',
    meaning: 'the new data directory; by default NAME.etcd, where NAME is the name of the member',
  },
  ...newMemberFlags,
  {
    name: 'skip-hash-check',
    kind: 'bool',
    meaning: 'accept a file without a valid digest, such as a copy of the database of a member',
  },
  {
    name: 'initial-memory-map-size',
    kind: 'uint',
    default: '10737418240',
    meaning: 'accepted for compatibility; Quorate does not map the database into memory',
  },
  {
    name: 'bump-revision',
    kind: 'uint',
    meaning: 'a number to add to the revision, so that clients never see the revision decrease',
  },
  {
    name: 'mark-compacted',
    kind: 'bool',
    meaning: 'mark the new revision as compacted, so that old watches end; required with --bump-revision',
  },
];

export const snapshotCommand: Command = {
  name: 'snapshot',
  usage: '<subcommand>',
  summary: 'Checks and restores snapshots',
  commands: [
    {
      name: 'restore',
      usage: '<filename> --data-dir {output dir} [options]',
      summary: 'Creates the data directory of a member of a new cluster from a snapshot',
      flags: restoreFlags,
      run: async (invocation) => (await import('./snapshot-restore.ts')).snapshotRestore(invocation),
    },
    {
      name: 'status',
      usage: '<filename>',
      summary: 'Checks a snapshot and prints what it contains',
      description: `Checks a snapshot and prints what it contains.
The format "simple" has the hash, the revision, the number of keys, the size and the storage version.`,
      run: async (invocation) => (await import('./snapshot-status.ts')).snapshotStatus(invocation),
    },
  ],
};

/** The buckets of etcd, for the completion of the shell. */
const bucketChoices = [
  ...['alarm', 'auth', 'authRoles', 'authUsers', 'cluster'],
  ...['key', 'lease', 'members', 'members_removed', 'meta'],
];

const oneFile = (args: readonly string[]): string | undefined =>
  args.length === 1 ? undefined : `accepts 1 arg(s), received ${args.length}`;

/** The commands of `etcdutl`. */
export const commands: Command = {
  name: 'etcdutl',
  summary: 'Examines, restores and changes the files of a member of etcd or Quorate.',
  sharedFlags: [
    formatFlag,
    {
      name: 'timeout',
      kind: 'duration',
      default: '10s',
      meaning: 'how long to wait until no other process has the database file locked; 0 waits without a limit',
    },
  ],
  commands: [
    completionCommand(),
    {
      name: 'defrag',
      summary: 'Frees the disk space that deleted keys have left in the database of a stopped member',
      flags: [dataDirFlag],
      run: async (invocation) => (await import('./defrag.ts')).defrag(invocation),
    },
    {
      name: 'hashkv',
      usage: '<filename>',
      summary: 'Prints the hash of the keys and their history in a database file',
      flags: [{ name: 'rev', kind: 'int', meaning: 'the last revision to hash; by default the newest' }],
      argumentProblem: oneFile,
      run: async (invocation) => (await import('./hashkv.ts')).hashkv(invocation),
    },
    helpCommand(),
    {
      name: 'inspect',
      usage: '<path>',
      summary: 'Shows what a data directory, a log or a database file contains, to find a fault',
      description: `Shows what a data directory, a log or a database file contains, to find a fault.
It changes nothing. Of a running member it can read only the log. Passwords are hidden.
The output is text, or JSON with -w json: lists then have one object in each line.`,
      flags: [
        { name: 'log', kind: 'bool', meaning: 'list the entries of the log: index, term, kind and request' },
        { name: 'from', kind: 'uint', meaning: 'the index of the first entry to list' },
        { name: 'to', kind: 'uint', meaning: 'the index of the last entry to list' },
        {
          name: 'bucket',
          kind: 'string',
          meaning: 'list the content of this bucket of the database',
          choices: bucketChoices,
        },
      ],
      argumentProblem: oneFile,
      run: async (invocation) => (await import('./inspect/inspect.ts')).inspect(invocation),
    },
    {
      name: 'migrate',
      summary: 'Changes the format of the database of a stopped member, so that another release can read it',
      flags: [
        dataDirFlag,
        {
          name: 'target-version',
          kind: 'string',
          isRequired: true,
          meaning: 'the release that must read the database, as X.Y; 3.5 or higher',
        },
        {
          name: 'force',
          kind: 'bool',
          meaning: 'set the version even if the migration fails; the target release may then fail to start',
        },
      ],
      run: async (invocation) => (await import('./migrate.ts')).migrate(invocation),
    },
    snapshotCommand,
    {
      name: 'version',
      summary: 'Prints the version of etcdutl',
      run: printVersion,
    },
  ],
};

async function printVersion({ program }: Invocation): Promise<void> {
  const { apiVersion, etcdVersion } = await import('quorate/version');
  program.stdout.write(`etcdutl version: ${etcdVersion}\nAPI version: ${apiVersion}\n`);
}
