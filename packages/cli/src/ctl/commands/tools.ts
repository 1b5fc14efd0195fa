import type { Command, Invocation } from '../../command-line/command.ts';
import { completionCommand } from '../../command-line/completion.ts';
import type { Flag } from '../../command-line/flag.ts';
import { helpCommand } from '../../command-line/help-command.ts';

const concurrency = 'Concurrency commands';
const utility = 'Utility commands';

type Run = (invocation: Invocation) => Promise<void>;
const ownership =
  (name: 'lock' | 'elect'): Run =>
  async (invocation) =>
    (await import('../run/ownership.ts'))[name](invocation);
const check =
  (name: 'perf' | 'datascale'): Run =>
  async (invocation) =>
    (await import('../run/check.ts'))[name](invocation);

const checkFlags = (prefix: string): readonly Flag[] => [
  {
    name: 'load',
    kind: 'string',
    default: 's',
    choices: ['small', 'medium', 'large', 'xLarge'],
    meaning: 'the size of the load: s(mall), m(edium), l(arge) or xl (xLarge)',
  },
  {
    name: 'prefix',
    kind: 'string',
    default: prefix,
    meaning: 'the prefix of the keys that the check writes; no existing key may have this prefix',
  },
  { name: 'auto-compact', kind: 'bool', meaning: 'removes the history of the keys afterwards' },
  { name: 'auto-defrag', kind: 'bool', meaning: 'defragments the endpoints afterwards' },
];

/** How to connect to a second cluster. */
export const destinationFlags: readonly Flag[] = [
  { name: 'dest-cert', kind: 'string', meaning: 'the file with the client certificate for the destination' },
  { name: 'dest-key', kind: 'string', meaning: 'the file with the client key for the destination' },
  { name: 'dest-cacert', kind: 'string', meaning: 'the file with the CA certificates that verify the destination' },
  {
    name: 'dest-insecure-transport',
    kind: 'bool',
    default: 'true',
    meaning: 'connects to the destination without TLS, unless its address begins with https',
  },
  { name: 'dest-user', kind: 'string', meaning: 'name[:password] of the user at the destination' },
  { name: 'dest-password', kind: 'string', meaning: 'the password at the destination' },
  { name: 'dest-password-file', kind: 'string', meaning: 'the file with the password at the destination' },
];

/** The commands for locks and elections, and the tools. */
export const toolCommands: readonly Command[] = [
  {
    name: 'lock',
    usage: '<lockname> [exec-command arg1 arg2 ...]',
    summary: 'Acquires a lock, and runs a command while holding the lock',
    description: `Takes a lock. Without a command it holds the lock until it is interrupted. A command finds the key of the lock in ETCD_LOCK_KEY
and a number that grows with each holder in ETCD_LOCK_REV. The exit code is that of the command.`,
    group: concurrency,
    flags: [
      {
        name: 'ttl',
        kind: 'int',
        default: '10',
        meaning: 'the seconds after which the lock is released if this client stops responding',
      },
    ],
    run: ownership('lock'),
  },
  {
    name: 'elect',
    usage: '<election-name> [proposal]',
    summary: 'Takes part in an election, or observes the election',
    group: concurrency,
    flags: [
      { name: 'listen', short: 'l', kind: 'bool', meaning: 'prints each new leader, without becoming a candidate' },
    ],
    run: ownership('elect'),
  },
  {
    name: 'make-mirror',
    usage: '[options] <destination>',
    summary: 'Copies keys to another cluster, and then keeps copying their changes',
    group: utility,
    flags: [
      { name: 'prefix', kind: 'string', meaning: 'copies the keys that begin with this text' },
      { name: 'rev', kind: 'int', meaning: 'copies only changes, from this revision on' },
      {
        name: 'max-txn-ops',
        kind: 'uint',
        default: '128',
        meaning: 'the largest number of operations in a transaction that the destination accepts',
      },
      {
        name: 'dest-prefix',
        kind: 'string',
        meaning: 'replaces the prefix of the keys with this text at the destination',
      },
      { name: 'no-dest-prefix', kind: 'bool', meaning: 'removes the prefix of the keys' },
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
        run: check('perf'),
      },
      {
        name: 'datascale',
        usage: '[options]',
        summary: 'Measures the memory that a member needs for many keys',
        flags: checkFlags('/etcdctl-check-datascale/'),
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
