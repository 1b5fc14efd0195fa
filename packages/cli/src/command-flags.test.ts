import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type CommandGroup, CommandUsageError, readCommandLine, treeOf } from './command-flags.ts';

const group: CommandGroup = {
  name: 'relay',
  purpose: 'start the relay',
  flags: [
    { name: 'to', kind: 'strings', default: 'a:1', meaning: 'where to' },
    { name: 'fast', kind: 'bool', default: 'false', meaning: 'does not wait' },
    { name: 'count', kind: 'uint32', default: '0', meaning: 'how many' },
    { name: 'pause', kind: 'duration', default: '1s', meaning: 'how long' },
  ],
};

function valuesOf(line: string): object {
  const read = readCommandLine(treeOf(group), line.split(' '));
  assert.ok('values' in read, line);
  const { values } = read;
  return {
    to: values.text('to'),
    fast: values.isOn('fast'),
    count: values.integer('count'),
    pause: values.text('pause'),
  };
}

test('flags may come before the command, with their value after = or as the next word', () => {
  const standard = { to: 'a:1', fast: false, count: 0, pause: '1s' };
  for (const [line, values] of [
    ['start', {}],
    ['--to=b:1 start', { to: 'b:1' }],
    ['--to b:1 start --to c:1', { to: 'b:1,c:1' }],
    ['--fast start --count 0x10', { fast: true, count: 16 }],
    ['start --fast true --pause=5m', { fast: true, pause: '5m' }],
    ['start --fast=F --', {}],
  ] as const) {
    assert.deepEqual(valuesOf(line), { ...standard, ...values }, line);
  }
});

test('a word that the command would drop is refused', () => {
  for (const line of ['start --fast false', 'start word', 'start -- --to=b:1', 'strat'])
    assert.throws(() => valuesOf(line), { message: /is no value|does not take|has no command/ }, line);
});

test('help describes the command on the same line', () => {
  for (const [line, text] of [
    ['', /^relay related command/],
    ['-h', /^relay related command/],
    ['help start', /^relay related command/],
    ['-- start', /^relay related command/],
    ['start -h', /^start the relay\n.*--pause duration +how long \(default 1s\)/s],
    ['--help start', /^start the relay\n/],
  ] as const) {
    const read = readCommandLine(treeOf(group), line.split(' ').filter(Boolean));
    assert.match('text' in read ? read.text : '', text, line);
  }
});

test('an invalid command line is rejected with the message of etcd and the nearest known flag', () => {
  for (const [line, message] of [
    ['--to=b:1', /^Error: unknown flag: --to\nflags belong to: quorate relay start\n/],
    ['start --tu=b:1', /^Error: unknown flag: --tu\ndid you mean --to\?\n/],
    ['start -x', /^Error: unknown shorthand flag: 'x' in -x\n/],
    ['start --to', /^Error: flag needs an argument: --to\n/],
    ['start --count=-1', /invalid argument "-1" for "--count" flag: strconv.ParseUint: parsing "-1": invalid syntax\n/],
    ['start --pause=5', /invalid argument "5" for "--pause" flag: time: missing unit in duration "5"\n/],
    ['start --fast=x', /invalid argument "x" for "--fast" flag: strconv.ParseBool: parsing "x": invalid syntax\n/],
  ] as const) {
    assert.throws(
      () => readCommandLine(treeOf(group), line.split(' ')),
      { constructor: CommandUsageError, message },
      line,
    );
  }
});
