import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { MemoryDisk } from '@quorate/base';
import { checkOptions } from './check-options.ts';
import { insideOf } from './member-inside.ts';
import type { QuorateOptions } from './quorate-options.ts';
import { startQuorate } from './start-quorate.ts';

/** Options of a program without type checks. */
const untyped = (options: unknown): QuorateOptions => options as QuorateOptions;
const files = { certFile: 'server.crt', keyFile: 'server.key' };

test('a program that configures TLS never serves plain text', async () => {
  for (const [name, options] of [
    ['client certificates', { clientUrls: ['http://127.0.0.1:0'], clientTls: { ...files, clientCertAuth: true } }],
    ['a CA for clients', { clientUrls: ['http://127.0.0.1:0'], clientTls: { trustedCaFile: 'ca.crt' } }],
    ['a certificate for peers', { peerUrls: ['http://127.0.0.1:0'], peerTls: files }],
  ] as const) {
    await assert.rejects(
      startQuorate({ inMemory: true, ...options }),
      {
        code: 'embed/option',
        message: /Tls has no effect, since none of \w+Urls begins with https: use https:\/\/127.0.0.1:0$/,
      },
      name,
    );
  }
  // Without an address the member uses TLS, so it reports the missing file.
  await assert.rejects(startQuorate({ inMemory: true, clientTls: { certFile: '/no/such', keyFile: '/no/such' } }), {
    code: 'tls/config',
  });
});

test('an invalid value rejects the promise with the name of the option', async () => {
  for (const [name, options, message] of [
    ['a number as the options', 5, 'the options must be an object, not 5'],
    [
      'a number as a list of URLs',
      { clientUrls: 5 },
      "clientUrls must be a list of URLs, such as ['http://127.0.0.1:2379'], not 5",
    ],
    ['a number as a URL', { peerUrls: [1] }, 'each of peerUrls must be a URL, not 1'],
    ['an empty list of URLs', { peerUrls: [] }, 'peerUrls must not be an empty list'],
    ['an HTTP URL as a path', { dataDir: new URL('http://a') }, 'dataDir must be a path, not an object of type URL'],
    ['a negative time', { predecessorWaitMs: -1 }, 'predecessorWaitMs must be a number from 0 on, not -1'],
    ['a plain object as a signal', { signal: {} }, 'signal must be an AbortSignal, not an object'],
    ['a logger that lacks a method', { logger: { info() {} } }, 'logger.debug must be a function, not undefined'],
    [
      'a Map as the flags',
      { flags: new Map() },
      "flags must be an object, such as { 'snapshot-count': '5000' }, not an object of type Map",
    ],
    [
      'NaN as a flag',
      { flags: { name: Number.NaN } },
      'the flag name must be a string, a number or a boolean, not NaN',
    ],
    [
      'undefined as a flag',
      { flags: { name: undefined } },
      'the flag name must be a string, a number or a boolean, not undefined',
    ],
    [
      'a certificate instead of its path',
      { clientTls: { certFile: '-----BEGIN' } },
      'clientTls.certFile must be the path of a file, not its content',
    ],
  ] as const) {
    await assert.rejects(startQuorate(untyped(options)), { code: 'embed/option', message }, name);
  }
});

test('URL objects are accepted as addresses and paths', () => {
  const { clientUrls, dataDir, clientTls } = checkOptions({
    clientUrls: [new URL('http://127.0.0.1:2379'), new URL('https://[::1]:443'), 'unix:/run/x'],
    dataDir: pathToFileURL('/data/a b'),
    clientTls: untyped({ certFile: pathToFileURL('/tls/a.crt') }) as object,
  });
  assert.deepEqual(clientUrls, ['http://127.0.0.1:2379', 'https://[::1]:443', 'unix:/run/x']);
  assert.deepEqual(checkOptions(untyped({ peerUrls: 'http://a:1' })).peerUrls, ['http://a:1']);
  assert.equal(dataDir, '/data/a b');
  assert.deepEqual(clientTls, { certFile: '/tls/a.crt' });
});

test('an option that would have no effect is rejected, with the nearest known option', () => {
  for (const [name, options, message] of [
    ['a misspelled option', { datadir: 'x' }, 'unknown option datadir; did you mean dataDir?'],
    ['a flag as an option', { quotaBackendBytes: 8e9 }, /; did you mean flags: { 'quota-backend-bytes': … }\?$/],
    [
      'a misspelled TLS option',
      { peerTls: { certfile: 'x' } },
      'unknown option peerTls.certfile; did you mean certFile?',
    ],
    ['a configuration file', { flags: { 'config-file': 'x' } }, /^only the command quorate reads the flag config-file/],
    ['inMemory with dataDir', { inMemory: true, dataDir: '/d' }, /^inMemory writes nothing to a directory/],
    [
      'inMemory with the flag data-dir',
      { inMemory: true, flags: { 'data-dir': '/d' } },
      /^inMemory writes nothing to a directory/,
    ],
    [
      'inMemory with the flag wal-dir',
      { inMemory: true, flags: { 'wal-dir': '/d' } },
      /^inMemory writes nothing to a directory/,
    ],
    ['two data directories', { dataDir: '/d', flags: { 'data-dir': '/e' } }, /^dataDir and the flag data-dir differ/],
    ['an empty dataDir', { dataDir: '' }, /must not be an empty string/],
    ['an undefined dataDir', { dataDir: undefined, inMemory: false }, /^dataDir is undefined/],
    ['a disk for a worker', { worker: true, disk: new MemoryDisk() }, /^a worker cannot use the disk/],
  ] as const) {
    assert.throws(() => checkOptions(untyped(options)), { code: 'embed/option', message }, name);
  }
});

test('peer URLs work without a name and an initial cluster', async () => {
  const member = await startQuorate({ inMemory: true, peerUrls: ['http://127.0.0.1:0'] });
  assert.equal(insideOf(member).serving.isServing(), true);
  await member.stop();
});

test('an option may be undefined if another option says what the program wants', () => {
  for (const [name, options] of [
    ['dataDir beside inMemory', { dataDir: undefined, inMemory: true }],
    ['inMemory and disk beside dataDir', { dataDir: '/d', inMemory: undefined, disk: undefined }],
    ['dataDir beside its flag', { dataDir: undefined, flags: { 'data-dir': '/d' } }],
    ['clientTls beside a plain URL', { clientTls: undefined, clientUrls: ['http://127.0.0.1:0'] }],
  ] as const) {
    const defined = Object.entries(options).filter(([, value]) => value !== undefined);
    assert.deepEqual(checkOptions(untyped(options)), { flags: {}, ...Object.fromEntries(defined) }, name);
  }
});

test('a URL object gets its default port, and keeps a path for the error that follows', () => {
  const clientUrls = ['http://a', 'https://a', 'http://a:1/path', 'unix://a:1/'].map((url) => new URL(url));
  const expected = ['http://a:80', 'https://a:443', 'http://a:1/path', 'unix://a:1/'];
  assert.deepEqual(checkOptions({ clientUrls }).clientUrls, expected);
});

test('each setting of TLS needs a secure URL, except the authority for connections to other members', async () => {
  const clientUrls = ['http://127.0.0.1:0'];
  for (const clientTls of [{ certFile: 'a' }, { keyFile: 'a' }, { clientCertAuth: true }, { autoTls: true }])
    await assert.rejects(
      startQuorate({ inMemory: true, clientUrls, clientTls }),
      { code: 'embed/option' },
      Object.keys(clientTls).join(),
    );
  const peerTls = { trustedCaFile: '/no/such' };
  const options = { inMemory: true, peerUrls: clientUrls, peerTls };
  await assert.rejects(startQuorate(options), { code: 'embed/option' });
  const flags = { 'initial-cluster': `default=${clientUrls},other=https://127.0.0.1:1` };
  await assert.rejects(startQuorate({ ...options, flags }), { code: 'tls/config' });
  await (await startQuorate({ inMemory: true, peerTls: files })).stop();
});

test('an unknown flag of a program is rejected with the nearest flag, without dashes', async () => {
  for (const [flags, message] of [
    [{ 'snapshot-cont': 1 }, 'there is no flag snapshot-cont; did you mean snapshot-count?'],
    [{ nonsense: 1 }, 'there is no flag nonsense'],
  ] as const) {
    await assert.rejects(startQuorate({ inMemory: true, flags }), { message });
  }
});
