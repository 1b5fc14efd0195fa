import { type Command, lazyModule } from '../../command-line/command.ts';
import { flag } from '../../command-line/flag.ts';
import { exportFlags } from './export-flags.ts';
import { destinationFlags } from './tools.ts';

const group = 'Commands that only Quorate has';

const dryRun = flag('dry-run', 'bool', 'prints what the command would write, and writes nothing');
const revision = flag('rev', 'int', 'reads the keys as they were at this revision');
const separator = flag('separator', 'string', 'the text that separates the parts of a key', { default: '/' });
const destination = flag(
  'dest-endpoints',
  'string',
  'the client addresses of the destination, if the destination is another cluster',
);

const compare = lazyModule(() => import('../run/compare.ts'));

/** Commands without a counterpart in etcdctl. */
export const extraCommands: readonly Command[] = [
  {
    name: 'doctor',
    usage: '[data directory or file]...',
    summary: 'Examines the cluster, and prints each problem with the command that fixes it',
    description: `Examines all members that the endpoints know: quorum, lag, hashes, alarms, space, largest prefixes, disk latency, certificates
and versions. It changes nothing. The exit code is 0 without a problem, 6 with warnings, and 7 with critical findings.

With --move it checks a move from etcd to Quorate: the releases of etcd, keys of the v2 API, users, roles and alarms. It also compares the
keys of all members. A cluster with members of both programs gets these checks without the flag.

After a lost majority it names the member to recover from. For members that do not serve clients it needs their data directories, or files
with the output of "quorate utl inspect -w json" for them.`,
    group,
    flags: [
      flag('move', 'bool', 'checks a move from etcd to Quorate, before it and after it'),
      flag('quick', 'bool', 'omits the checks that read the database: hashes, keys and largest prefixes'),
      separator,
    ],
    run: async (invocation) => (await import('../doctor/main.ts')).doctor(invocation),
  },
  {
    name: 'free-space',
    summary: 'Deletes the history, defragments all members and disarms the alarm NOSPACE',
    description: `Compacts to the current revision, so watches and reads of older revisions fail afterwards. Then it defragments all voting
members that the endpoints know, one at a time and the leader last, and disarms the alarms NOSPACE. It deletes no current key. A compaction or
a defragmentation has no timeout unless you set --command-timeout.

The exit code is 1 if a member could not be defragmented, or if a database still takes 95% of its quota. In the second case the alarms stay.`,
    group,
    run: async (invocation) => (await import('../run/free-space.ts')).freeSpace(invocation),
  },
  {
    name: 'ls',
    usage: '[prefix]',
    suggestFor: ['list', 'keys'],
    summary: 'Prints keys as a tree, with the number of keys below each prefix',
    group,
    flags: [separator, flag('depth', 'int', 'the number of tree levels to print', { default: '2' })],
    run: async (invocation) => (await import('../run/ls.ts')).ls(invocation),
  },
  {
    name: 'history',
    usage: '<key>',
    summary: 'Prints all changes of a key that are not compacted',
    group,
    run: async (invocation) => (await import('../run/history.ts')).history(invocation),
  },
  {
    name: 'top',
    usage: '[prefix]',
    summary: 'Prints the clients, prefixes and methods that cause the load of the cluster',
    description: `Prints the members, the busiest clients, prefixes and methods, and the slowest requests of the whole cluster. In a terminal
the command refreshes its output until you stop it.

With a prefix or --separator, the command watches the keys instead, and prints the prefixes with the most changes. It does the same for etcd,
and for a user without the role root.`,
    group,
    flags: [
      separator,
      flag('seconds', 'int', 'the time that a report covers, and the time between two reports', { default: '2' }),
      flag('count', 'uint', 'the number of reports; by default one, and in a terminal no limit'),
      flag(
        'sort-by',
        'string',
        'the order of the rows: requests, errors, loop, read, written, or share for the largest share of requests, time or bytes',
        { default: 'share', choices: ['share', 'requests', 'errors', 'loop', 'read', 'written'] },
      ),
    ],
    run: async (invocation) => (await import('../run/top.ts')).top(invocation),
  },
  {
    name: 'du',
    usage: '[prefix]',
    summary: 'Prints the number of keys, their size and the size of their history for the largest prefixes',
    group,
    flags: [
      separator,
      flag('depth', 'int', 'the number of levels below the prefix', { default: '2' }),
      flag('limit', 'int', 'the number of prefixes and keys to print', { default: '30' }),
    ],
    run: async (invocation) => (await import('../run/du.ts')).du(invocation),
  },
  {
    name: 'export',
    usage: '[prefix]',
    summary: 'Writes keys as JSON Lines or YAML, which the command "import" can read',
    group,
    flags: [...exportFlags, revision],
    run: async (invocation) => (await import('../run/transfer.ts')).exportKeys(invocation),
  },
  {
    name: 'import',
    usage: '[file]',
    summary: 'Imports keys from a file: an export of Quorate, etcdctl or Consul, or a JSON, YAML or .env file',
    group,
    flags: [
      dryRun,
      flag('prefix', 'string', 'a prefix to add to each key, for example config/'),
      flag(
        'only-missing',
        'bool',
        'writes only the keys that do not exist; every other key keeps its value and its lease',
      ),
      flag(
        'original-leases',
        'bool',
        'attaches keys to the leases that the file names, if these leases still exist; use it only for a file from this cluster',
      ),
      flag(
        'ttl',
        'uint',
        'the seconds after which a key expires if the file names its lease without a TTL, as etcdctl does',
      ),
      flag('leases', 'bool', 'lets the keys with a lease expire; with false, the written keys never expire', {
        default: 'true',
      }),
      flag(
        'kind',
        'string',
        'the kind of the file: export, etcdctl, consul, tree or env; by default detected from the content',
        { choices: ['export', 'etcdctl', 'consul', 'tree', 'env'] },
      ),
    ],
    run: async (invocation) => (await import('../run/transfer.ts')).importKeys(invocation),
  },
  {
    name: 'copy',
    usage: '<prefix> [destination prefix]',
    summary: 'Copies keys to another prefix or another cluster',
    group,
    flags: [
      dryRun,
      flag(
        'leases',
        'bool',
        'attaches the copies to new leases with the TTL of the original leases; with false, the copies never expire',
        { default: 'true' },
      ),
      revision,
      destination,
      ...destinationFlags,
    ],
    run: compare('copy'),
  },
  {
    name: 'diff',
    usage: '<prefix> [other prefix]',
    summary: 'Compares keys with the keys at another revision, under another prefix or in another cluster',
    description: `Compares the keys with a prefix, at --rev or now, with those at the other side: at --dest-rev, below another prefix or in
another cluster. The exit code is 1 if a value or an expiry differs, and 2 or more after an error.`,
    failureCode: 2,
    group,
    flags: [
      revision,
      flag('dest-rev', 'int', 'the revision at which the destination keys are read'),
      destination,
      ...destinationFlags,
    ],
    run: compare('diff'),
  },
];
