import { type Command, exactArguments, type Invocation } from '../command-line/command.ts';
import { completionCommand } from '../command-line/completion.ts';
import { type Flag, flag } from '../command-line/flag.ts';
import { helpCommand } from '../command-line/help-command.ts';
import { formatFlag } from '../command-line/output.ts';

const dataDirFlag = flag('data-dir', 'string', 'the data directory of a member that is not running', {
  isRequired: true,
});

/** Describe the member that a restore creates. */
export const newMemberFlags: readonly Flag[] = [
  flag('wal-dir', 'string', 'the new directory for the log; by default in the data directory'),
  flag('name', 'string', 'the name of this member', { default: 'default' }),
  flag('initial-cluster', 'string', 'all members of the new cluster, as NAME=PEER-URL,…', {
    default: 'default=http://localhost:2380',
  }),
  flag('initial-cluster-token', 'string', 'a text that makes the ids of the new cluster unique', {
    default: 'etcd-cluster',
  }),
  flag('initial-advertise-peer-urls', 'string', 'the peer URLs of this member, as in --initial-cluster', {
    default: 'http://localhost:2380',
  }),
];

const restoreFlags: readonly Flag[] = [
  flag('data-dir', 'string', 'the new data directory; by default NAME.etcd, where NAME is the name of the member'),
  ...newMemberFlags,
  flag(
    'skip-hash-check',
    'bool',
    'accept a file without a valid digest, such as the database of a member; the write-ahead log beside it is applied',
  ),
  flag('initial-memory-map-size', 'uint', 'accepted for compatibility; Quorate does not map the database into memory', {
    default: '10737418240',
  }),
  flag(
    'bump-revision',
    'uint',
    'a number to add to the revision; by default the new revision is above all earlier revisions; an explicit 0 keeps the revision',
  ),
  flag(
    'mark-compacted',
    'bool',
    'mark the new revision as compacted, so that all old watches end; members that run etcd need this flag; etcdutl requires it with --bump-revision',
  ),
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

/** The commands of `etcdutl`. */
export const commands: Command = {
  name: 'etcdutl',
  summary: 'Examines, restores and changes the files of a member of etcd or Quorate.',
  sharedFlags: [
    formatFlag,
    flag(
      'timeout',
      'duration',
      'how long to wait until no other process has the database file locked; 0 waits without a limit',
      { default: '10s' },
    ),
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
      flags: [flag('rev', 'int', 'the last revision to hash; by default the newest')],
      argumentProblem: exactArguments(1),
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
        flag('log', 'bool', 'list the entries of the log: index, term, kind and request'),
        flag('from', 'uint', 'the index of the first entry to list'),
        flag('to', 'uint', 'the index of the last entry to list'),
        flag('bucket', 'string', 'list the content of this bucket of the database', { choices: bucketChoices }),
      ],
      argumentProblem: exactArguments(1),
      run: async (invocation) => (await import('./inspect/inspect.ts')).inspect(invocation),
    },
    {
      name: 'migrate',
      summary: 'Changes the format of the database of a stopped member, so that another release can read it',
      flags: [
        dataDirFlag,
        flag('target-version', 'string', 'the release that must read the database, as X.Y; 3.5 or higher', {
          isRequired: true,
        }),
        flag('force', 'bool', 'set the version even if the migration fails; the target release may then fail to start'),
      ],
      run: async (invocation) => (await import('./migrate.ts')).migrate(invocation),
    },
    snapshotCommand,
    { name: 'version', summary: 'Prints the version of etcdutl', run: printVersion },
  ],
};

async function printVersion({ program }: Invocation): Promise<void> {
  const { apiVersion, etcdVersion } = await import('quorate/version');
  program.stdout.write(`etcdutl version: ${etcdVersion}\nAPI version: ${apiVersion}\n`);
}
