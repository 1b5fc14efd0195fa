import {
  type Command,
  type CommandTree,
  exactArguments,
  maximumArguments,
  type Program,
} from '../command-line/command.ts';
import { type Flag, flag } from '../command-line/flag.ts';
import { helpCommand } from '../command-line/help-command.ts';
import { runCommand } from '../command-line/run-command.ts';
import { exportFlags } from '../ctl/commands/export-flags.ts';
import { newMemberFlags } from '../utl/commands.ts';
import { connectionFlags } from './connection-flags.ts';
import { keysFlags, momentFlags, timelineFlag } from './moment-flags.ts';

const sourceFlags: readonly Flag[] = [
  flag('from', 'string', 'the directory or s3://bucket/prefix of the backup', { isRequired: true, suggestFor: ['to'] }),
  flag('identity-file', 'string', 'the file with the secret keys of an encrypted backup'),
];
const readFlags = [...sourceFlags, timelineFlag];
const formatFlag = flag('write-out', 'string', 'the format of the output (simple, json)', {
  short: 'w',
  default: 'simple',
  choices: ['simple', 'json'],
});
const tempFlag = flag(
  'temp-dir',
  'string',
  'a directory with room for the database; by default the temporary directory of the system',
);

const root: Command = {
  name: 'backup',
  summary: 'Backs up an etcd or Quorate cluster continuously, and restores its state at any moment.',
  commands: [
    {
      name: 'run',
      suggestFor: ['start', 'create'],
      summary: 'Saves snapshots and all changes until you stop the command',
      examples: 'quorate backup run --endpoints=127.0.0.1:2379 --to=/var/backups/etcd',
      flags: [
        flag('to', 'string', 'the directory or s3://bucket/prefix to write to', { isRequired: true }),
        flag('recipient', 'strings', 'a public key that encrypts the backup, in the format of the encryption tool age'),
        flag('recipients-file', 'string', 'a file with public keys as for --recipient, one key on each line'),
        flag('unencrypted', 'bool', 'allows an unencrypted backup even if the last backup in --to is encrypted'),
        flag('interval', 'string', 'how often changes are saved', { default: '500ms' }),
        flag('snapshot-interval', 'string', 'the longest time between two snapshots', { default: '6h' }),
        flag(
          'hash-interval',
          'string',
          'the shortest time between two hashes that are saved for "verify"; 0 saves no hashes',
          {
            default: '1m',
          },
        ),
        flag(
          'retention',
          'string',
          'how far back a restore can go; only time in which "backup run" is running counts',
          {
            default: '7d',
          },
        ),
        flag('listen-metrics', 'string', 'the address for /health and /metrics, such as 127.0.0.1:9379'),
        ...connectionFlags,
      ],
      argumentProblem: maximumArguments(0),
      run: async (invocation) => (await import('./run.ts')).runJob(invocation),
    },
    {
      name: 'list',
      summary: 'Shows the periods that can be restored',
      flags: [
        ...readFlags,
        flag(
          'warn-age',
          'string',
          'warns if the newest moment that can be restored is older than this; 0 never warns',
          {
            default: '5m',
          },
        ),
        flag(
          'count-keys',
          'bool',
          'counts the keys at the end of each timeline; by default only in small timelines between which a restore must choose',
        ),
        tempFlag,
        formatFlag,
      ],
      argumentProblem: maximumArguments(0),
      run: async (invocation) => (await import('./list.ts')).list(invocation),
    },
    {
      name: 'log',
      usage: '[prefix]',
      summary: 'Shows the revisions that have changed or deleted keys with a prefix',
      examples: "quorate backup log 'ids/\\xff\\x00' --from=/var/backups/etcd --deletes --since='1h ago'",
      flags: [
        ...readFlags,
        flag('since', 'string', 'shows only changes since this time, in the format of "restore --time"'),
        flag('deletes', 'bool', 'shows only deletes'),
        flag('keys', 'bool', 'shows each key, not one line for each revision'),
        formatFlag,
      ],
      argumentProblem: maximumArguments(1),
      run: async (invocation) => (await import('./log.ts')).log(invocation),
    },
    {
      name: 'export',
      usage: '[prefix]',
      summary: 'Writes keys as they were at a given moment, in a format for "quorate ctl import"',
      examples:
        'quorate backup export config/ --from=/var/backups/etcd --time="10m ago" | quorate ctl import --only-missing',
      flags: [...sourceFlags, ...keysFlags, ...exportFlags, tempFlag],
      argumentProblem: maximumArguments(1),
      run: async (invocation) => (await import('./export.ts')).exportKeys(invocation),
    },
    {
      name: 'restore',
      summary:
        'Creates the data directory of a member of a new cluster, with the state at a given moment (default: the latest)',
      flags: [
        ...sourceFlags,
        ...momentFlags,
        flag('data-dir', 'string', 'the new data directory', { isRequired: true }),
        ...newMemberFlags,
        flag(
          'bump-revision',
          'uint',
          'adds this number to the revision; by default the new revision is above all earlier revisions; an explicit 0 keeps the revision',
        ),
        flag(
          'mark-compacted',
          'bool',
          'compacts the history, so that all old watches end; members that run etcd need this flag',
        ),
        formatFlag,
      ],
      argumentProblem: maximumArguments(0),
      run: async (invocation) => (await import('./restore.ts')).restore(invocation),
    },
    {
      name: 'verify',
      summary:
        'Restores into a temporary file, and compares the hash of its keys with a hash that the cluster has reported',
      flags: [...readFlags, flag('all', 'bool', 'checks all snapshots, not only the newest'), tempFlag, formatFlag],
      argumentProblem: maximumArguments(0),
      run: async (invocation) => (await import('./verify.ts')).verifyBackup(invocation),
    },
    {
      name: 'keygen',
      usage: '<file>',
      summary: 'Writes a new secret key to a file, and prints its public key',
      argumentProblem: exactArguments(1),
      run: async (invocation) => (await import('./keys.ts')).keygen(invocation),
    },
    helpCommand(),
  ],
};

export const tree: CommandTree = {
  program: 'quorate backup',
  root,
  help: { hidesRootFlags: false, repeatsErrors: true },
};

/** Runs `quorate backup` with these arguments. @returns the exit code */
export function runBackup(args: readonly string[], program: Program): Promise<number> {
  return runCommand(tree, args, program);
}
