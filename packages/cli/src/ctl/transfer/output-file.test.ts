import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { temporaryDirectory } from '../../utl/testing/sample-store.ts';
import { OutputFile } from './output-file.ts';

test('two exports to one file leave the complete one that ends last', async (t) => {
  const directory = temporaryDirectory(t);
  const path = `${directory}/keys`;
  async function* interrupted() {
    yield 'first ';
    await new OutputFile(path).write(Readable.from(['second']), false);
    yield 'export';
  }
  await new OutputFile(path).write(interrupted(), false);
  assert.deepEqual([readFileSync(path, 'utf8'), readdirSync(directory)], ['first export', ['keys']]);
});
