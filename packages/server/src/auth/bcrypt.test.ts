import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1ToBytes, nextBelow, SeededRandom, utf8ToBytes } from '@quorate/base';
import { hashSync } from 'bcryptjs';
import { hashPassword, matchesHash } from './bcrypt.ts';

test('hashes of random texts equal those of bcryptjs', () => {
  const random = new SeededRandom(1);
  for (let length = 0; length < 90; length += 9) {
    const password = Array.from({ length }, () => 'aZ9\0éß한'[nextBelow(random, length % 2 === 0 ? 4 : 7)]).join('');
    const salt = Uint8Array.from({ length: 16 }, () => nextBelow(random, 256));
    const hash = hashPassword(utf8ToBytes(password), 4 + (length % 2), salt);
    assert.equal(hash, hashSync(password, hash.slice(0, 29)), JSON.stringify(password));
  }
});

test('a password that is not UTF-8 matches the hash of etcd, and only with the same bytes', () => {
  // golang.org/x/crypto/bcrypt has created this hash.
  const hash = '$2a$04$FHaCkLiIAYs3hkCRT7KS3.Gf5t46g1CVFf7XhhV2CdZnp3xQRQMsq';
  assert.equal(matchesHash(latin1ToBytes('gr\xfc\xdf'), hash), true);
  assert.equal(matchesHash(latin1ToBytes('gr\xfd\xdf'), hash), false);
  assert.equal(matchesHash(utf8ToBytes('grüß'), hash), false);
});

test('the minor version of a hash is ignored, and a hash with an impossible cost matches nothing', () => {
  const password = utf8ToBytes('secret');
  const hash = hashPassword(password, 4, new Uint8Array(16));
  for (const prefix of ['$2b$04', '$2y$04', '$2$04']) assert.equal(matchesHash(password, prefix + hash.slice(6)), true);
  for (const prefix of ['$2a$03', '$2a$32', '$3a$04'])
    assert.equal(matchesHash(password, prefix + hash.slice(6)), false);
});
