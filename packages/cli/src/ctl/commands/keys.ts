import { shellWord } from '@quorate/text-formats';
import { type Command, lazyModule } from '../../command-line/command.ts';
import { flag } from '../../command-line/flag.ts';
import { delFlags, getFlags, putFlags, watchFlags } from '../key-flags.ts';

const group = 'Key-value commands';

const keys = lazyModule(() => import('../run/keys.ts'));
const lease = lazyModule(() => import('../run/leases.ts'));

export const keyCommands: readonly Command[] = [
  {
    name: 'get',
    usage: '[options] <key> [range_end]',
    summary: 'Prints a key, or the keys of a range',
    group,
    suggestFor: ['read', 'cat'],
    usedArguments: {
      count: 2,
      advice: () => 'Two arguments are the start and the end of a range. Run get once for each key.',
    },
    flags: getFlags,
    run: keys('get'),
  },
  {
    name: 'put',
    usage: '[options] <key> <value> (<value> can also be given from stdin)',
    summary: 'Writes a key',
    description: `Writes a key. Without a value among the arguments, the value is what the input contains:

  put <key> < file

A value that begins with "-" needs "--" before it:

  put <key> -- <value>`,
    group,
    suggestFor: ['set', 'write', 'mk'],
    usedArguments: {
      count: 2,
      advice: ([key = '', ...words]) =>
        `Put a value with spaces in quotes: put ${shellWord(key)} ${shellWord(words.join(' '))}`,
    },
    flags: putFlags,
    run: keys('put'),
  },
  {
    name: 'del',
    usage: '[options] <key> [range_end]',
    summary: 'Deletes a key, or the keys of a range',
    group,
    suggestFor: ['delete', 'remove', 'rm'],
    flags: delFlags,
    run: keys('del'),
  },
  {
    name: 'txn',
    usage: '[options]',
    summary: 'Runs several requests as one transaction',
    description: `Reads a transaction from the input and runs it. It has three parts, each with an empty line after it:
the comparisons, the requests if all of them are true, and the requests if one is false.

  mod("key") > "0"

  put key "changed"

  put key "created"

A comparison has one of the targets value, create, mod, version and lease, and one of the operators =, !=, < and >.
Requests are get, put and del with their arguments and flags.`,
    group,
    flags: [
      flag('interactive', 'bool', 'prints a prompt before it reads each part of the transaction', { short: 'i' }),
    ],
    run: async (invocation) => (await import('../run/transaction.ts')).transaction(invocation),
  },
  {
    name: 'compaction',
    usage: '[options] <revision>',
    summary: 'Removes the history before a revision',
    group,
    flags: [flag('physical', 'bool', 'waits until the member has removed the old revisions from its database')],
    run: keys('compaction'),
  },
  {
    name: 'watch',
    usage: '[options] [key or prefix] [range_end] [--] [exec-command arg1 arg2 ...]',
    summary: 'Prints the changes of keys',
    description: `Prints the changes of a key or a range, until it is interrupted. A command after "--" runs once for each change.
It finds the change in the variables ETCD_WATCH_REVISION, ETCD_WATCH_EVENT_TYPE, ETCD_WATCH_KEY and ETCD_WATCH_VALUE.`,
    group,
    usedArguments: {
      count: 2,
      advice: () => 'Two arguments are the start and the end of a range. A command to run needs "--" before it.',
    },
    flags: watchFlags,
    run: async (invocation) => (await import('../run/watch.ts')).watch(invocation),
  },
  {
    name: 'lease',
    summary: 'Grants, renews and revokes leases',
    group,
    commands: [
      {
        name: 'grant',
        usage: '<ttl>',
        summary: 'Grants a lease with a time to live in seconds',
        suggestFor: ['create', 'add'],
        run: lease('grant'),
      },
      {
        name: 'revoke',
        usage: '<leaseID>',
        summary: 'Revokes a lease and deletes its keys',
        suggestFor: ['delete', 'remove'],
        run: lease('revoke'),
      },
      {
        name: 'timetolive',
        usage: '<leaseID> [options]',
        summary: 'Prints the remaining time of a lease',
        suggestFor: ['ttl'],
        flags: [flag('keys', 'bool', 'also prints the keys of the lease')],
        run: lease('timeToLive'),
      },
      { name: 'list', summary: 'Prints all leases', usedArguments: { count: 0 }, run: lease('list') },
      {
        name: 'keep-alive',
        usage: '[options] <leaseID>',
        summary: 'Renews a lease until you stop the command',
        flags: [flag('once', 'bool', 'renews the lease once')],
        run: lease('keepAlive'),
      },
    ],
  },
];
