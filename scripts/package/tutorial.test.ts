// `npm run package -- --test` runs the tutorial itself. These tests show that it notices a wrong page.
import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { runPage } from './tutorial.ts';

const options = { skip: process.platform !== 'linux' && 'the tutorial needs Linux' };

const block = (commands: string, shown?: string) =>
  `\`\`\`sh\n${commands}\n\`\`\`\n\n${shown === undefined ? '' : `\`\`\`text\n${shown}\n\`\`\`\n\n`}`;

test('the blocks of a page share one shell, and its processes end with it', options, async () => {
  await runPage(block('a=1; tail -f /dev/null &') + block('echo "$a (x) $$"', '1 (x) …'), tmpdir());
});

test('a page fails if it shows another output', options, async () => {
  await assert.rejects(runPage(block('echo a; echo b', '…'), tmpdir()), /should print:\n…\nThey printed:\na\nb\n/);
});

test('a page fails if a command fails, or swallows the pasted commands after it', options, async () => {
  await assert.rejects(runPage(block('false\necho a', 'a'), tmpdir()), /failed: false/);
  await assert.rejects(runPage(block('cat >/dev/null') + block('true'), tmpdir()), /have failed/);
});
