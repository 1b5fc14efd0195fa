import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { ManualClock } from '@quorate/base/testing';
import { JwtTokens } from './jwt-tokens.ts';

const sha256 = (bytes: Uint8Array) => createHash('sha256').update(bytes).digest();
const claims = { username: 'alice', revision: 7 };

/** The signature of a token is its digest. tokens.test.ts tests the real algorithms. */
function setUp() {
  const clock = new ManualClock();
  const keys = {
    algorithm: 'digest',
    checks: 0,
    sign: sha256,
    verify(content: Uint8Array, signature: Uint8Array) {
      keys.checks++;
      return sha256(content).equals(signature);
    },
  };
  return { clock, keys, tokens: new JwtTokens({ clock, sha256 }, keys, 10_000) };
}

function tokenOf(payload: unknown): string {
  const parts = [{ alg: 'digest' }, payload].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'));
  return [...parts, sha256(Buffer.from(parts.join('.'))).toString('base64url')].join('.');
}

test('a new password and the deletion of the user revoke a JWT, but a restart does not', () => {
  const { tokens } = setUp();
  const [same, other] = [Uint8Array.of(1), Uint8Array.of(2)];
  const issued = tokens.issue({ username: 'alice', authRevision: 7, simpleToken: '', passwordHash: same });
  assert.ok('token' in issued);
  const [own, ofEtcd] = [issued.token, tokenOf(claims)];
  const cases = [
    [own, undefined, true],
    [own, { hash: same, sinceRevision: 7, isExact: true }, false],
    [own, { hash: same, sinceRevision: 8, isExact: true }, true],
    [own, { hash: same, sinceRevision: 8, isExact: false }, false],
    [own, { hash: other, sinceRevision: 8, isExact: false }, true],
    [ofEtcd, { hash: same, sinceRevision: 7, isExact: false }, false],
    [ofEtcd, { hash: same, sinceRevision: 8, isExact: false }, true],
    ['invalid', { hash: same, sinceRevision: 1, isExact: true }, true],
  ] as const;
  for (const [i, [token, password, isRevoked]] of cases.entries())
    assert.equal(tokens.isRevoked(token, password), isRevoked, `case ${i}`);
});

test('a JWT is valid from the time in `nbf` until just before the time in `exp`', () => {
  const { clock, tokens } = setUp();
  const token = tokenOf({ ...claims, nbf: 1, exp: 2 });
  const validity = [999, 1, 999, 1].map((stepMs) => {
    clock.skip(stepMs);
    return tokens.identify(token) !== undefined;
  });
  assert.deepEqual(validity, [false, true, true, false]);
});

test('a JWT needs exactly three parts in base64, and an object with claims of the right types', () => {
  const { tokens } = setUp();
  const token = tokenOf({ ...claims, revision: 0 });
  assert.deepEqual(tokens.identify(token), { username: 'alice', authRevision: 0 });
  for (const bad of [`${token}.`, `${token}%`, `%${token}`, ...[null, 7, { ...claims, nbf: 'now' }].map(tokenOf)])
    assert.equal(tokens.identify(bad), undefined, bad);
});

test('the signature of a JWT in use is verified only once, even if other tokens fill the cache', () => {
  const { keys, tokens } = setUp();
  const busy = tokenOf(claims);
  for (let revision = 0; revision < 1_001; revision++) {
    assert.ok(tokens.identify(busy));
    assert.ok(tokens.identify(tokenOf({ username: 'bob', revision })));
  }
  assert.equal(keys.checks, 1_002);
});
