import assert from 'node:assert/strict';
import { createHmac, generateKeyPairSync, type KeyObject } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { type Logger, SeededRandom, silentLogger } from '@quorate/base';
import { ManualClock } from '@quorate/base/testing';
import { scratchDir } from '@quorate/harness';
import { JwtTokens } from './jwt-tokens.ts';
import { makeTokenProvider } from './node/make-token-provider.ts';
import { SimpleTokens } from './simple-tokens.ts';
import type { TokenProvider } from './token-provider.ts';

const directory = scratchDir('tokens');

function make(spec: string, clock = new ManualClock(), logger: Logger = silentLogger): TokenProvider {
  return makeTokenProvider({ clock, random: new SeededRandom(1), logger }, spec, 300);
}

function file(name: string, content: string): string {
  const path = join(directory, name);
  writeFileSync(path, content);
  return path;
}

function issueTo(tokens: TokenProvider, username: string, authRevision = 7): string {
  const issued = tokens.issue({ username, authRevision, simpleToken: 'prefix.3' });
  assert.ok('token' in issued, 'a token is issued');
  return issued.token;
}

test('a simple token expires some time after its last use, and always has the current auth revision', () => {
  const clock = new ManualClock();
  const tokens = new SimpleTokens({ clock, random: new SeededRandom(1) }, 1000);
  assert.match(tokens.generatePrefix(), /^[A-Za-z]{16}$/);
  tokens.granted('alice', 'a.3');
  tokens.granted('bob', 'b.4');
  clock.skip(999);
  assert.deepEqual(tokens.identify('a.3', 5), { username: 'alice', authRevision: 5 });
  clock.skip(999);
  assert.deepEqual(tokens.identify('a.3', 6), { username: 'alice', authRevision: 6 });
  assert.equal(tokens.identify('b.4', 6), undefined);
  clock.skip(1000);
  assert.equal(tokens.identify('a.3', 6), undefined);
  assert.equal(tokens.size, 0);
});

test('expired tokens are removed, and invalidating a user removes all its tokens', () => {
  const clock = new ManualClock();
  const tokens = new SimpleTokens({ clock, random: new SeededRandom(1) }, 1000);
  for (let i = 0; i < 10; i++) tokens.granted('alice', `a.${i}`);
  clock.skip(1000);
  tokens.granted('alice', 'b.1');
  tokens.granted('bob', 'c.1');
  assert.equal(tokens.size, 2);
  tokens.userInvalidated('alice');
  assert.equal(tokens.identify('b.1', 1), undefined);
  assert.ok(tokens.identify('c.1', 1));
  tokens.allInvalidated();
  assert.equal(tokens.identify('c.1', 1), undefined);
});

test('a simple token contains the index of its log entry', () => {
  const tokens = make('simple');
  assert.deepEqual(
    ['abc.12', '.7', 'abc', 'a.b.3', 'abc.', 'abc.-1', 'abc.1e3', ''].map((token) => tokens.entryIndexOf(token)),
    [12, 7, 0, 0, 0, 0, 0, 0],
  );
});

const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 });
const otherRsa = generateKeyPairSync('rsa', { modulusLength: 2048 });
const ec = (namedCurve: string) => generateKeyPairSync('ec', { namedCurve });
const pairs = {
  RS256: rsa,
  RS384: rsa,
  RS512: rsa,
  PS256: rsa,
  PS384: rsa,
  PS512: rsa,
  ES256: ec('P-256'),
  ES384: ec('P-384'),
  ES512: ec('P-521'),
  EdDSA: generateKeyPairSync('ed25519'),
};

function writePair(name: string, pair: { publicKey: KeyObject; privateKey: KeyObject }): { pub: string; priv: string } {
  return {
    pub: file(`${name}.pub`, pair.publicKey.export({ type: 'spki', format: 'pem' }).toString()),
    priv: file(`${name}.key`, pair.privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()),
  };
}

for (const [method, pair] of Object.entries(pairs)) {
  test(`a JWT with ${method} is signed by the private key and verified by the public key, and a changed one is invalid`, () => {
    const { pub, priv } = writePair(method, pair as typeof rsa);
    const clock = new ManualClock();
    const signer = make(`jwt,pub-key=${pub},priv-key=${priv},sign-method=${method},ttl=10s`, clock);
    const verifier = make(`jwt,pub-key=${pub},sign-method=${method}`, clock);
    const token = issueTo(signer, 'alice');
    assert.deepEqual(verifier.identify(token, 99), { username: 'alice', authRevision: 7 });
    assert.deepEqual(verifier.issue({ username: 'a', authRevision: 1, simpleToken: '' }), { refused: 'VerifyOnlyKey' });
    const [header, payload, signature = ''] = token.split('.');
    const forged = Buffer.from(JSON.stringify({ username: 'root', revision: 7, exp: 9e9 })).toString('base64url');
    assert.equal(verifier.identify(`${header}.${forged}.${signature}`, 7), undefined);
    assert.equal(verifier.identify(`${header}.${payload}.${signature.slice(4)}`, 7), undefined);
    clock.skip(9_999);
    assert.ok(verifier.identify(token, 7));
    clock.skip(1);
    assert.equal(verifier.identify(token, 7), undefined);
  });
}

function sign(header: object, payload: object, digest = 'sha256', secret = 'a secret of some length'): string {
  const content = [header, payload].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
  return `${content}.${createHmac(digest, secret).update(content).digest('base64url')}`;
}

test('a JWT with a shared secret is valid only with the configured algorithm and complete claims', () => {
  const secret = file('secret', 'a secret of some length');
  const tokens = make(`jwt,priv-key=${secret},sign-method=HS256`);
  const token = issueTo(tokens, 'alice');
  assert.ok(tokens.identify(token, 7));
  const claims = { username: 'root', revision: 7 };
  assert.deepEqual(tokens.identify(sign({ alg: 'HS256' }, claims), 7), { username: 'root', authRevision: 7 });
  const bad = [
    sign({ alg: 'HS512' }, claims, 'sha512'),
    sign({ alg: 'none' }, claims),
    `${sign({ alg: 'none' }, claims).split('.').slice(0, 2).join('.')}.`,
    sign({ alg: 'HS256' }, { revision: 7 }),
    sign({ alg: 'HS256' }, { username: 'root' }),
    sign({ alg: 'HS256' }, { username: 'root', revision: '7' }),
    sign({ alg: 'HS256' }, { username: 'root', revision: -1 }),
    sign({ alg: 'HS256' }, { username: 'root', revision: 2 ** 60 }),
    sign({ alg: 'HS256' }, { username: 'a\ud800', revision: 7 }),
    sign({ alg: 'HS256' }, { ...claims, exp: 'never' }),
    sign({ alg: 'HS256' }, { ...claims, nbf: 9e9 }),
    'a.b.c',
    'a.b',
    '',
  ];
  for (const one of bad) assert.equal(tokens.identify(one, 7), undefined, one);
});

test('a public key is not accepted as a shared secret', () => {
  const { pub, priv } = writePair('confused', rsa);
  const tokens = make(`jwt,pub-key=${pub},priv-key=${priv},sign-method=RS256`);
  const pem = rsa.publicKey.export({ type: 'spki', format: 'pem' }).toString();
  const forged = sign({ alg: 'HS256' }, { username: 'root', revision: 7 }, 'sha256', pem);
  assert.equal(tokens.identify(forged, 7), undefined);
});

test('the cache of verified tokens is limited', () => {
  const secret = file('secret2', 'secret');
  const tokens = make(`jwt,priv-key=${secret},sign-method=HS256`);
  const all = Array.from({ length: 1_002 }, (_, i) => issueTo(tokens, `user${i}`));
  for (const token of all) assert.ok(tokens.identify(token, 7));
  assert.ok(tokens instanceof JwtTokens);
  // biome-ignore lint/complexity/useLiteralKeys: the compiler checks this access to a private member.
  const verified = tokens['verified'];
  assert.equal(verified.size, 1_000);
  assert.equal(verified.has(all[0] as string), false);
});

test("invalid token options fail with etcd's texts", () => {
  const { pub, priv } = writePair('good', rsa);
  const other = writePair('other', otherRsa);
  const curve = writePair('curve', ec('P-384'));
  const invalid = 'auth: invalid auth options';
  const refused: readonly [spec: string, text: string | RegExp][] = [
    ['unknown', invalid],
    ['jwt', invalid],
    ['jwt,sign-method', invalid],
    ['jwt,sign-method=RS256,sign-method=RS256', invalid],
    ['jwt,sign-method=a=b', invalid],
    [`jwt,pub-key=${pub},sign-method=toString`, invalid],
    [`jwt,pub-key=${pub},sign-method=none`, invalid],
    ['jwt,pub-key=/nowhere,sign-method=RS256', invalid],
    [`jwt,pub-key=${pub},sign-method=RS256,ttl=soon`, invalid],
    ['jwt,sign-method=RS256', 'auth: missing key data'],
    [`jwt,pub-key=${pub},sign-method=HS256`, 'auth: missing key data'],
    [`jwt,pub-key=${other.pub},priv-key=${priv},sign-method=RS256`, "auth: public and private keys don't match"],
    [`jwt,pub-key=${curve.pub},sign-method=ES256`, /does not fit/],
    [`jwt,pub-key=${pub},sign-method=EdDSA`, /does not fit/],
  ];
  for (const [spec, message] of refused) assert.throws(() => make(spec), { message }, spec);
});

test('an unknown option is ignored with a warning, and without a token type no tokens are issued', () => {
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (message: string) => warnings.push(message) };
  const { pub } = writePair('warned', rsa);
  make(`jwt,pub-key=${pub},sign-method=RS256,colour=red`, new ManualClock(), logger);
  assert.deepEqual(warnings, ['unknown JWT options']);
  const none = make('');
  assert.deepEqual(none.issue({ username: 'a', authRevision: 1, simpleToken: 'a.1' }), {
    refused: 'ErrGRPCAuthFailed',
  });
  assert.equal(none.identify('a.1', 1), undefined);
});

test('a simple token lasts for --auth-token-ttl, or five minutes if that is 0', () => {
  for (const [ttlSeconds, ttlMs] of [
    [2, 2_000],
    [0, 300_000],
  ] as const) {
    const clock = new ManualClock();
    const tokens = makeTokenProvider(
      { clock, random: new SeededRandom(1), logger: silentLogger },
      'simple',
      ttlSeconds,
    );
    for (const token of ['a.1', 'b.2']) tokens.granted('alice', token);
    clock.skip(ttlMs - 1);
    assert.ok(tokens.identify('a.1', 1));
    clock.skip(1);
    assert.equal(tokens.identify('b.2', 1), undefined);
  }
});
