import assert from 'node:assert/strict';
import { test } from 'node:test';
import { maySetFlag } from './v8-flags.ts';

test('a flag that the user has set in any spelling stays as it is', () => {
  const maySet = (argument: string) => maySetFlag({ versions: process.versions, execArgv: [argument] }, /./, '--a-b');
  assert.deepEqual(['--a-b', '--a_b=1', '--no-a-b', '--no_a_b', '--a-b-c'].filter(maySet), ['--a-b-c']);
});
