import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { scratchDir } from '@quorate/harness';
import { OutputFile } from './output-file.ts';

test('two exports to one file leave the complete one that ends last', async () => {
  const directory = scratchDir('utl');
  const path = `${directory}/keys`;
  async function* interrupted() {
    yield 'first ';
    await new OutputFile(path).write(Readable.from(['second']), false);
    yield 'export';
  }
  await new OutputFile(path).write(interrupted(), false);
  assert.deepEqual([readFileSync(path, 'utf8'), readdirSync(directory)], ['first export', ['keys']]);
});
