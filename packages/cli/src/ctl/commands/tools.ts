import { type Command, lazyModule } from '../../command-line/command.ts';
import { completionCommand } from '../../command-line/completion.ts';
import { type Flag, flag } from '../../command-line/flag.ts';
import { helpCommand } from '../../command-line/help-command.ts';

const concurrency = 'Concurrency commands';
const utility = 'Utility commands';

const ownership = lazyModule(() => import('../run/ownership.ts'));
const check = lazyModule(() => import('../run/check.ts'));

const checkFlags = (prefix: string): readonly Flag[] => [
  flag('load', 'string', 'the size of the load: s(mall), m(edium), l(arge) or xl (xLarge)', {
    default: 's',
    choices: ['small', 'medium', 'large', 'xLarge'],
  }),
  flag('prefix', 'string', 'the prefix of the keys that the check writes; no existing key may have this prefix', {
    default: prefix,
  }),
  flag('auto-compact', 'bool', 'removes the history of the keys afterwards'),
  flag('auto-defrag', 'bool', 'defragments the endpoints afterwards'),
];

/** How to connect to a second cluster. */
export const destinationFlags: readonly Flag[] = [
  flag('dest-cert', 'string', 'the file with the client certificate for the destination'),
  flag('dest-key', 'string', 'the file with the client key for the destination'),
  flag('dest-cacert', 'string', 'the file with the CA certificates that verify the destination'),
  flag(
    'dest-insecure-transport',
    'bool',
    'connects to the destination without TLS, unless its address begins with https',
    { default: 'true' },
  ),
  flag('dest-user', 'string', 'name[:password] of the user at the destination'),
  flag('dest-password', 'string', 'the password at the destination'),
  flag('dest-password-file', 'string', 'the file with the password at the destination'),
];

/** The commands for locks and elections, and the tools. */
export const toolCommands: readonly Command[] = [
  {
    name: 'lock',
    usage: '<lockname> [exec-command arg1 arg2 ...]',
    summary: 'Acquires a lock, and runs a command while holding the lock',
    description: `Takes a lock. Without a command it holds the lock until it is interrupted. A command finds the key of the lock in ETCD_LOCK_KEY
and a number that grows with each holder in ETCD_LOCK_REV. The exit code is that of the command.
If the lock cannot be renewed, the command and its children are stopped before another client can take the lock.`,
    group: concurrency,
    flags: [
      flag('ttl', 'int', 'the seconds after which the lock is released if this client stops responding', {
        default: '10',
      }),
    ],
    run: ownership('lock'),
  },
  {
    name: 'elect',
    usage: '<election-name> [proposal]',
    summary: 'Takes part in an election, or observes the election',
    group: concurrency,
    flags: [flag('listen', 'bool', 'prints each new leader, without becoming a candidate', { short: 'l' })],
    run: ownership('elect'),
  },
  {
    name: 'make-mirror',
    usage: '[options] <destination>',
    summary: 'Copies keys to another cluster, and then keeps copying their changes',
    description: `Copies keys to another cluster, and then keeps copying their changes. The copy of a key with a lease gets a lease that
the command renews as long as the original lease lives. The command keeps its position in a key of the destination, and
continues there after a restart. If the source no longer has that position, the command may stop and name the choices.`,
    group: utility,
    flags: [
      flag('prefix', 'string', 'copies the keys that begin with this text'),
      flag('rev', 'int', 'copies only changes, from this revision on'),
      flag('max-txn-ops', 'uint', 'the largest number of operations in a transaction that the destination accepts', {
        default: '128',
      }),
      flag('dest-prefix', 'string', 'replaces the prefix of the keys with this text at the destination'),
      flag('no-dest-prefix', 'bool', 'removes the prefix of the keys'),
      flag(
        'position-key',
        'string',
        'the key of the destination in which the command keeps its position, or none; by default a key below __quorate/mirror/',
      ),
      flag(
        'state-file',
        'string',
        'the state file of an earlier build, which is read if the destination has no position',
      ),
      flag(
        'unknown-keys',
        'string',
        'what to do with keys that only the destination has, if the source no longer has the position: stop, keep or delete',
        { default: 'stop', choices: ['stop', 'keep', 'delete'] },
      ),
      ...destinationFlags,
    ],
    run: async (invocation) => (await import('../run/make-mirror.ts')).makeMirror(invocation),
  },
  {
    name: 'check',
    summary: 'Measures whether the cluster can bear a load',
    group: utility,
    commands: [
      {
        name: 'perf',
        usage: '[options]',
        summary: 'Writes at a fixed rate for a minute',
        flags: checkFlags('/etcdctl-check-perf/'),
        usedArguments: { count: 0 },
        run: check('perf'),
      },
      {
        name: 'datascale',
        usage: '[options]',
        summary: 'Measures the memory that a member needs for many keys',
        flags: checkFlags('/etcdctl-check-datascale/'),
        usedArguments: { count: 0 },
        run: check('datascale'),
      },
    ],
  },
  completionCommand(utility),
  helpCommand(utility),
  {
    name: 'options',
    summary: 'Prints the flags that all commands share',
    group: utility,
    run: async (invocation) => (await import('../run/utility.ts')).options(invocation),
  },
  {
    name: 'version',
    summary: 'Prints the version of etcdctl',
    group: utility,
    run: async (invocation) => (await import('../run/utility.ts')).version(invocation),
  },
];
