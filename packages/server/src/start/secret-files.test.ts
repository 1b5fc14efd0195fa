import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { removeScratchDir, scratchDir } from '@quorate/harness';
import { readJoinToken } from './join-token.ts';
import { readRootPassword } from './root-password.ts';

function fileWith(t: TestContext, content: string | Uint8Array): string {
  const directory = scratchDir('secret');
  t.after(() => removeScratchDir(directory));
  writeFileSync(join(directory, 'secret'), content);
  return join(directory, 'secret');
}

test('a join token has at least 16 characters, without the white space around it', async (t) => {
  assert.equal(await readJoinToken(''), undefined);
  await assert.rejects(readJoinToken(fileWith(t, ` ${'x'.repeat(15)}\n`)), { code: 'config/start', message: /16/ });
  await assert.rejects(readJoinToken(`${fileWith(t, '')}.missing`), { message: /^cannot read --join-token-file/ });
  const token = await readJoinToken(fileWith(t, ` ${'x'.repeat(16)}\n`));
  assert.equal(token?.sign('request'), createHmac('sha256', 'x'.repeat(16)).update('request').digest('hex'));
});

test('a join token accepts only its own signature of the same request', async (t) => {
  const [token, other] = await Promise.all(['x', 'y'].map((letter) => readJoinToken(fileWith(t, letter.repeat(16)))));
  assert.ok(token !== undefined && other !== undefined);
  const own = token.sign('request');
  const signatures = [own, other.sign('request'), token.sign('other request'), '', own.slice(2), `${own}z`];
  assert.deepEqual(
    signatures.map((signature) => token.verify('request', signature)),
    [true, false, false, false, false, false],
  );
});

test('the password of root is the first line of its file, in a form that an operator can type', async (t) => {
  const passwordIn = (content: string | Uint8Array) => readRootPassword(fileWith(t, content), false);
  assert.equal(await passwordIn(' pässword \r\nmore'), ' pässword ');
  assert.equal(await passwordIn(Buffer.from('\ufeffsecret\r\n', 'utf16le')), 'secret');
  for (const content of ['tab\there', Uint8Array.of(0x61, 0xe4, 0x62)])
    await assert.rejects(passwordIn(content), { code: 'config/start', message: /without control characters/ });
});

test('without a file, root gets a random password, but only if it can log in with a certificate', async (t) => {
  await assert.rejects(readRootPassword('', false), { code: 'config/start', message: /root could not log in/ });
  const passwords = [await readRootPassword('', true), await readRootPassword('', true)];
  assert.match(passwords.join(' '), /^([\da-f]{64}) (?!\1)[\da-f]{64}$/);
  assert.equal(await readRootPassword(fileWith(t, 'secret'), true), 'secret');
});
