import { type Command, lazyModule, type Run } from '../../command-line/command.ts';
import { flag } from '../../command-line/flag.ts';
import { snapshotCommand } from '../../utl/commands.ts';
import { consistencyFlag } from '../key-flags.ts';

const group = 'Cluster maintenance commands';

const cluster = flag('cluster', 'bool', 'uses the client addresses of all members instead of --endpoints');
const peerUrls = flag('peer-urls', 'string', 'the peer URLs of the member, with commas between them');

const noAddresses = { count: 0, advice: () => 'Name the members with --endpoints, or add --cluster for all members.' };

const members = lazyModule(() => import('../run/members.ts'));
const endpoints = lazyModule(() => import('../run/endpoints.ts'));
const maintenance = lazyModule(() => import('../run/maintenance.ts'));
const downgrade =
  (action: 'validate' | 'enable' | 'cancel'): Run =>
  async (invocation) =>
    (await import('../run/maintenance.ts')).downgrade(invocation, action);
const offline =
  (...names: string[]): Run =>
  async (invocation) =>
    (await import('../run/offline.ts')).runOffline(invocation, names);

/** The commands for the members and their databases. */
export const clusterCommands: readonly Command[] = [
  {
    name: 'member',
    summary: 'Lists, adds, changes and removes members',
    group,
    commands: [
      {
        name: 'add',
        usage: '<memberName> [options]',
        summary: 'Adds a member to the cluster',
        flags: [
          peerUrls,
          flag('learner', 'bool', 'adds the member as a learner, which receives all data but does not vote'),
        ],
        run: members('add'),
      },
      {
        name: 'remove',
        usage: '<memberID>',
        summary: 'Removes a member from the cluster',
        suggestFor: ['delete', 'del', 'rm'],
        run: members('remove'),
      },
      {
        name: 'update',
        usage: '<memberID> [options]',
        summary: 'Changes the peer URLs of a member',
        flags: [peerUrls],
        run: members('update'),
      },
      {
        name: 'list',
        summary: 'Prints all members',
        suggestFor: ['members', 'ls'],
        usedArguments: { count: 0 },
        flags: [consistencyFlag],
        run: members('list'),
      },
      {
        name: 'promote',
        usage: '<memberID>',
        summary: 'Promotes a learner to a voting member',
        run: members('promote'),
      },
    ],
  },
  {
    name: 'endpoint',
    summary: 'Prints the health and the state of members',
    group,
    sharedFlags: [cluster],
    commands: [
      {
        name: 'health',
        summary: 'Checks that each endpoint can serve a linearizable read',
        usedArguments: noAddresses,
        run: endpoints('health'),
      },
      {
        name: 'status',
        summary: 'Prints version, size, role and log position of the endpoints',
        usedArguments: noAddresses,
        run: endpoints('status'),
      },
      {
        name: 'hashkv',
        summary: 'Prints the hash of all keys, which must be the same on all members',
        flags: [flag('rev', 'int', 'hashes the keys up to this revision')],
        usedArguments: noAddresses,
        run: endpoints('hashkv'),
      },
    ],
  },
  {
    name: 'alarm',
    summary: 'Lists and ends alarms',
    group,
    commands: [
      { name: 'disarm', summary: 'Ends all alarms', run: maintenance('alarmDisarm') },
      { name: 'list', summary: 'Prints all alarms', run: maintenance('alarmList') },
    ],
  },
  {
    name: 'defrag',
    summary: 'Releases the unused parts of the databases',
    group,
    usedArguments: noAddresses,
    flags: [
      cluster,
      flag('data-dir', 'string', 'defragments this data directory of a stopped member instead of the endpoints'),
    ],
    run: (invocation) =>
      (invocation.flags.text('data-dir') === '' ? maintenance('defrag') : offline('defrag'))(invocation),
  },
  {
    name: 'snapshot',
    summary: 'Saves, checks and restores the database of a member',
    group,
    commands: [
      {
        name: 'save',
        usage: '<filename>',
        summary: 'Writes the database of a member to a file, which "etcdutl snapshot restore" accepts',
        run: async (invocation) => (await import('../run/snapshot.ts')).save(invocation),
      },
      {
        name: 'rotate',
        usage: '<prefix>',
        summary: 'Saves a snapshot as PREFIX-TIME.db, and deletes old ones whose history a later snapshot continues',
        description: `Saves a snapshot as PREFIX-TIME.db, and deletes the files PREFIX-*.db that are older than the retention. The last intact
snapshot of a cluster that was emptied, restored or replaced stays until you delete it. PREFIX.json records which
snapshots have the same history.`,
        flags: [flag('retention-days', 'uint', 'the number of days for which each snapshot stays', { default: '7' })],
        run: async (invocation) => (await import('../run/rotate-snapshots.ts')).rotate(invocation),
      },
      ...(snapshotCommand.commands ?? []).map((command) => ({
        ...command,
        isLegacy: true,
        run: offline('snapshot', command.name),
      })),
    ],
  },
  {
    name: 'move-leader',
    usage: '<transferee-member-id>',
    summary: 'Makes another member the leader',
    group,
    run: maintenance('moveLeader'),
  },
  {
    name: 'downgrade',
    usage: '<TARGET_VERSION>',
    summary: 'Prepares the cluster for members of the previous minor version',
    group,
    commands: [
      {
        name: 'validate',
        usage: '<TARGET_VERSION>',
        summary: 'Checks that a downgrade to this version is possible',
        run: downgrade('validate'),
      },
      { name: 'enable', usage: '<TARGET_VERSION>', summary: 'Begins the downgrade', run: downgrade('enable') },
      { name: 'cancel', summary: 'Cancels the downgrade', usedArguments: { count: 0 }, run: downgrade('cancel') },
    ],
  },
];
