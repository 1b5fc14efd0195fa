import assert from 'node:assert/strict';
import { test } from 'node:test';
import { keyCommands } from '../ctl/commands/keys.ts';
import { findCommand } from './find-command.ts';
import { argumentMistake } from './ignored-arguments.ts';
import { readFlags } from './read-flags.ts';

function problemOf(line: string): string | undefined {
  const found = findCommand({ name: 'ctl', summary: '', commands: keyCommands }, 'ctl', line.split(' '));
  return argumentMistake(found, readFlags(found.flags, found.rest))?.problem;
}

test('a command refuses words that it would drop or misread', () => {
  for (const line of ['put k hello world', 'get a b c', 'watch a b c -- echo', 'put k v true', 'lease list all'])
    assert.match(problemOf(line) ?? '', /does not take the argument/, line);
  for (const line of ['get k --keys-only true', 'del k --prev-kv true', 'put k v --prev-kv false'])
    assert.match(problemOf(line) ?? '', /is no value of/, line);
});

test('a command accepts words with one meaning', () => {
  for (const line of [
    'lease list ',
    'put k true',
    'put k true --prev-kv',
    'put k v --prev-kv true',
    'watch k -- run --prefix true x',
  ])
    assert.equal(problemOf(line), undefined, line);
});
