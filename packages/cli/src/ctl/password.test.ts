import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { scratchDir } from '@quorate/harness';
import { passwordFromFile } from './password.ts';

function passwordOf(content: Uint8Array): string {
  const path = join(scratchDir('password'), 'file');
  writeFileSync(path, content);
  return passwordFromFile(path);
}

test('a password is the first line of its file, and may have any character', () => {
  const password = ' sé\ufffd😀';
  for (const [name, content] of [
    ['UTF-8', Buffer.from(`${password}\nmore`)],
    ['UTF-8 with a byte order mark', Buffer.from(`\ufeff${password}\r\n`)],
    ['UTF-16LE', Buffer.from(`\ufeff${password}\r\n`, 'utf16le')],
    ['UTF-16BE', Buffer.from(`\ufeff${password}`, 'utf16le').swap16()],
  ] as const)
    assert.equal(passwordOf(content), password, name);
});

test('a password file with invalid bytes is refused', () => {
  assert.throws(() => passwordOf(Buffer.from('sé', 'latin1')), /cannot read the password: .*not valid .*utf-8/);
});
