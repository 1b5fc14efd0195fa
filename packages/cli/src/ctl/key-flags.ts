// `txn` and the interactive mode of `watch` also read these flags from their input.
import { type Flag, flag } from '../command-line/flag.ts';

export const consistencyFlag = flag(
  'consistency',
  'string',
  'the value l (linearizable) reads the current state; s (serializable) may read an older state of the member',
  { default: 'l', choices: ['l', 's'] },
);

const prefix = flag('prefix', 'bool', 'selects all keys that begin with the key', {
  suggestFor: ['r', 'recursive', 'all'],
});

const fromKey = flag('from-key', 'bool', 'selects the key and all keys after it, in the order of their bytes');

const prevKv = flag('prev-kv', 'bool', 'also prints the keys and values as they were before');

export const getFlags: readonly Flag[] = [
  consistencyFlag,
  flag('order', 'string', 'the order of the keys: ASCEND or DESCEND', { choices: ['ASCEND', 'DESCEND'] }),
  flag('sort-by', 'string', 'the field to sort by: CREATE, KEY, MODIFY, VALUE or VERSION', {
    choices: ['CREATE', 'KEY', 'MODIFY', 'VALUE', 'VERSION'],
  }),
  flag('limit', 'int', 'the maximum number of keys'),
  prefix,
  fromKey,
  flag('rev', 'int', 'reads the state at this revision'),
  flag('keys-only', 'bool', 'prints no values'),
  flag('count-only', 'bool', 'prints only the number of keys; needs --write-out=fields'),
  flag('print-value-only', 'bool', 'prints only the values; needs --write-out=simple'),
  flag('min-create-rev', 'int', 'selects only keys that were created at or after this revision'),
  flag('max-create-rev', 'int', 'selects only keys that were created at or before this revision'),
  flag('min-mod-rev', 'int', 'selects only keys that were last changed at or after this revision'),
  flag('max-mod-rev', 'int', 'selects only keys that were last changed at or before this revision'),
  flag('stream', 'bool', 'reads the keys as a stream, for very large results'),
];

export const putFlags: readonly Flag[] = [
  flag('lease', 'string', 'the id of a lease, in hexadecimal digits; the key is deleted when this lease expires', {
    default: '0',
    suggestFor: ['ttl'],
  }),
  prevKv,
  flag('ignore-value', 'bool', 'keeps the value of the key'),
  flag('ignore-lease', 'bool', 'keeps the lease of the key'),
];

export const delFlags: readonly Flag[] = [
  prefix,
  prevKv,
  fromKey,
  flag('range', 'bool', 'confirms that two arguments are the start and the end of a range'),
];

export const watchFlags: readonly Flag[] = [
  flag('interactive', 'bool', 'reads lines such as "watch key" and "progress" from the input', { short: 'i' }),
  prefix,
  flag('rev', 'int', 'begins with the changes of this revision'),
  prevKv,
  flag(
    'progress-notify',
    'bool',
    'also prints progress notifications, in which the server confirms that it has sent all changes',
  ),
];
