import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { makeBcryptHashing } from './node/bcrypt-hashing.ts';
import { type PasswordHashing, Passwords } from './passwords.ts';

const hashing = makeBcryptHashing(4, silentLogger);

async function hashOf(passwords: Passwords, password: string): Promise<string> {
  const hashed = await passwords.hash(password);
  assert.ok(typeof hashed !== 'string', 'the password is hashed');
  return hashed.hash;
}

test("hashes have etcd's format, and etcd's hashes are accepted", async () => {
  const passwords = new Passwords(hashing);
  assert.match(await hashOf(passwords, 'secret'), /^\$2a\$04\$.{53}$/);
  // This hash was created by golang.org/x/crypto/bcrypt.
  const ofGo = '$2a$04$uR7zyB49cLKsZekUDNC0mO68n4vs7gM4khfUqYUnxg18hl6JPDE5O';
  assert.equal(await passwords.verify('u', 'secret', ofGo), true);
  assert.equal(await passwords.verify('u', 'other', ofGo), false);
  for (const broken of ['', 'x', '$2a$04$short']) assert.equal(await passwords.verify('u', '', broken), false);
});

test('a password may have up to 72 bytes, and may be empty or contain any bytes', async () => {
  const passwords = new Passwords(hashing);
  for (const password of ['x'.repeat(73), 'é'.repeat(37)]) assert.equal(passwords.isTooLong(password), true);
  for (const password of ['', 'x'.repeat(72), 'a\0b', 'é'.repeat(36), '\udcfc'.repeat(72)]) {
    assert.equal(passwords.isTooLong(password), false);
    const hash = await hashOf(passwords, password);
    assert.equal(await passwords.verify('u', password, hash), true);
    assert.equal(await passwords.verify('u', `${password.slice(0, -1)}?`, hash), false);
  }
  // As in etcd, anything after the first 72 bytes is ignored when a client authenticates. That must hold at 256 bytes
  // too, where old versions of bcrypt started again.
  const hash = await hashOf(passwords, 'x'.repeat(72));
  assert.equal(await passwords.verify('u', 'x'.repeat(300), hash), true);
  assert.equal(await passwords.verify('u', 'x'.repeat(71), hash), false);
});

test('a cost that bcrypt does not support is replaced by the default with a warning', async () => {
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (message: string) => warnings.push(message) };
  assert.match(await makeBcryptHashing(3, logger).hash('x'), /^\$2a\$10\$/);
  assert.deepEqual(warnings, ['use default bcrypt cost instead of the invalid given cost']);
});

/** Hashes and compares only when the test calls `finish`. */
class DeferredHashing implements PasswordHashing {
  readonly pending: (() => void)[] = [];
  compared = 0;

  hash(): Promise<string> {
    return this.defer('hash');
  }

  hashNow(): string {
    return 'hash';
  }

  compare(password: string, hash: string): Promise<boolean> {
    this.compared++;
    return this.defer(hash === `hash of ${password}`);
  }

  digest(text: string): string {
    return text;
  }

  async finish(): Promise<void> {
    while (this.pending.length > 0) {
      for (const go of this.pending.splice(0)) go();
      await new Promise(setImmediate);
    }
  }

  private defer<Result>(result: Result): Promise<Result> {
    return new Promise((resolve) => this.pending.push(() => resolve(result)));
  }
}

function startDeferred() {
  const deferred = new DeferredHashing();
  const passwords = new Passwords(deferred);
  const verify = async (user: string, password: string, hash: string) => {
    const result = passwords.verify(user, password, hash);
    await deferred.finish();
    return result;
  };
  return { deferred, passwords, verify };
}

test('a verified password is not hashed again unless the user, the password or the hash differs', async () => {
  const { deferred, verify } = startDeferred();
  assert.equal(await verify('a', 'p', 'hash of p'), true);
  assert.equal(await verify('a', 'p', 'hash of p'), true);
  assert.equal(deferred.compared, 1);
  assert.equal(await verify('b', 'p', 'hash of p'), true);
  assert.equal(await verify('a', 'p', 'hash of q'), false);
  assert.equal(await verify('a', 'q', 'hash of p'), false);
  assert.equal(await verify('a', 'q', 'hash of p'), false);
  assert.equal(deferred.compared, 5);
});

test('the cache of verified passwords is limited', async () => {
  const { deferred, passwords, verify } = startDeferred();
  for (let i = 0; i <= 4_000; i++) await verify(`u${i}`, 'p', 'hash of p');
  const before = deferred.compared;
  await passwords.verify('u4000', 'p', 'hash of p');
  assert.equal(deferred.compared, before);
  await verify('u0', 'p', 'hash of p');
  assert.equal(deferred.compared, before + 1);
});

test('at most two hashes are in progress at a time, and the number of waiting ones is limited', async () => {
  const { deferred, passwords } = startDeferred();
  const results = Array.from({ length: 4_002 }, (_, i) => passwords.verify(`u${i}`, 'p', 'hash of p'));
  assert.equal(deferred.pending.length, 2);
  assert.equal(await passwords.verify('late', 'p', 'hash of p'), 'ErrGRPCRequestTooManyRequests');
  assert.equal(await passwords.hash('p'), 'ErrGRPCRequestTooManyRequests');
  await deferred.finish();
  assert.ok((await Promise.all(results)).every((result) => result === true));
  assert.equal(deferred.compared, 4_002);
});

test('a very long password does not wait for a free worker', async () => {
  const passwords = new Passwords({ ...hashing, compare: async () => false });
  const long = 'x'.repeat(100_000);
  const results = await Promise.all([long, 'a', long, 'b'].map((password) => passwords.verify('u', password, '')));
  assert.deepEqual(results, [false, false, 'ErrGRPCRequestTooManyRequests', false]);
});

test('concurrent logins share a comparison only if the user, the password and the hash are the same', async () => {
  const { deferred, passwords } = startDeferred();
  const crowd = Array.from({ length: 4_001 }, () => passwords.verify('a', 'p', 'hash of p'));
  const others = [
    passwords.verify('a', 'p', 'hash of p'),
    passwords.verify('a', 'wrong', 'hash of p'),
    passwords.verify('a', 'p', 'hash of changed'),
    passwords.verify('b', 'p', 'hash of p'),
  ];
  await deferred.finish();
  assert.deepEqual(new Set(await Promise.all(crowd)), new Set([true]));
  assert.deepEqual(await Promise.all(others), ['ErrGRPCRequestTooManyRequests', false, false, true]);
  assert.equal(deferred.compared, 4);
});
