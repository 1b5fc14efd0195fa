import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { silentLogger } from '@quorate/base';
import { checkOptions } from './check-options.ts';
import type { QuorateOptions } from './quorate-options.ts';
import { startQuorate } from './start-quorate.ts';

/** Options of a program without type checks. */
const untyped = (options: unknown): QuorateOptions => options as QuorateOptions;
const files = { certFile: 'server.crt', keyFile: 'server.key' };

test('a program that configures TLS never serves plain text', async () => {
  for (const options of [
    { clientUrls: ['http://127.0.0.1:0'], clientTls: { ...files, clientCertAuth: true } },
    { clientUrls: ['http://127.0.0.1:0'], clientTls: { trustedCaFile: 'ca.crt' } },
    { peerUrls: ['http://127.0.0.1:0'], peerTls: files },
  ]) {
    await assert.rejects(startQuorate({ inMemory: true, ...options }), {
      code: 'embed/option',
      message: /Tls has no effect, since none of \w+Urls begins with https: use https:\/\/127.0.0.1:0$/,
    });
  }
  // Without an address the member uses TLS, so it reports the missing file.
  await assert.rejects(startQuorate({ inMemory: true, clientTls: { certFile: '/no/such', keyFile: '/no/such' } }), {
    code: 'tls/config',
  });
});

test('a value of the wrong type rejects the promise with the name of the option', async () => {
  for (const [options, message] of [
    [5, 'the argument of startQuorate must be an object, not a value of type number'],
    [
      { clientUrls: 'http://a:1' },
      `clientUrls must be a list of URLs, such as ['http://127.0.0.1:2379'], not "http://a:1"`,
    ],
    [{ peerUrls: [1] }, 'each of peerUrls must be a URL, not a value of type number'],
    [{ dataDir: 5 }, 'dataDir must be a path, not a value of type number'],
    [{ inMemory: 'no' }, 'inMemory must be true or false, not "no"'],
    [{ flags: ['a'] }, "flags must be an object, such as { 'snapshot-count': '5000' }, not a list"],
    [{ flags: { name: {} } }, 'the flag name must be a text, not a value of type object'],
    [{ clientTls: { certFile: '-----BEGIN' } }, 'clientTls.certFile must be the path of a file, not its content'],
    [{ clientTls: { clientCertAuth: 'yes' } }, 'clientTls.clientCertAuth must be a boolean, not "yes"'],
    [{ onFatal: true }, 'onFatal must be a function, not a value of type boolean'],
  ] as const) {
    await assert.rejects(startQuorate(untyped(options)), { code: 'embed/option', message });
  }
});

test('URL objects are accepted as addresses and paths', () => {
  const { clientUrls, dataDir, clientTls } = checkOptions({
    clientUrls: [new URL('http://127.0.0.1:2379'), new URL('https://[::1]:443'), 'unix:/run/x'],
    dataDir: pathToFileURL('/data/a b'),
    clientTls: untyped({ certFile: pathToFileURL('/tls/a.crt') }) as object,
  });
  assert.deepEqual(clientUrls, ['http://127.0.0.1:2379', 'https://[::1]:443', 'unix:/run/x']);
  assert.equal(dataDir, '/data/a b');
  assert.deepEqual(clientTls, { certFile: '/tls/a.crt' });
});

test('an option without effect gets a warning with the nearest known option', async () => {
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (message: string) => warnings.push(message) };
  const options = {
    inMemory: true,
    dataDir: '/no/such',
    datadir: 'x',
    quotaBackendBytes: 8e9,
    peerTls: { certfile: 'x' },
    flags: { 'config-file': 'x' },
    onFatal: null,
    logger,
  };
  await (await startQuorate(untyped(options))).stop();
  const expected = [
    'the option datadir is unknown and has no effect; did you mean dataDir?',
    "the option quotaBackendBytes is unknown and has no effect; did you mean flags: { 'quota-backend-bytes': … }?",
    'the option peerTls.certfile is unknown and has no effect; did you mean certFile?',
    'the flag config-file has no effect here: only the command quorate reads it',
    'dataDir has no effect beside inMemory: nothing is written to the disk',
  ];
  assert.deepEqual(
    warnings.filter((message) => message.includes('has no effect')),
    expected,
  );
});

test('peer URLs work without a name and an initial cluster', async () => {
  const member = await startQuorate({ inMemory: true, peerUrls: ['http://127.0.0.1:0'] });
  assert.equal(member.member.serving.isServing(), true);
  await member.stop();
});

test('each option accepts its own type, and null counts as unset', () => {
  const signal = new AbortController().signal;
  const options = {
    memoryLimit: 1,
    predecessorWaitMs: 0,
    signal,
    inMemory: false,
    dataDir: '/d',
    disk: {},
    worker: false,
  };
  const clientTls = { certFile: undefined, keyFile: null, cipherSuites: ['a'], minVersion: 'TLS1.3' };
  assert.deepEqual(checkOptions(untyped({ ...options, clientTls, quiet: null, logger: undefined })), {
    ...options,
    clientTls: { cipherSuites: ['a'], minVersion: 'TLS1.3' },
    flags: {},
    warnings: [],
  });
  for (const [wrong, message] of [
    [null, /^the argument of startQuorate must be an object/],
    [{ memoryLimit: true }, /^memoryLimit must be a number or a size/],
    [{ predecessorWaitMs: -1 }, /^predecessorWaitMs must be a number/],
    [{ predecessorWaitMs: '5' }, /^predecessorWaitMs must be a number/],
    [{ signal: {} }, /^signal must be an AbortSignal/],
    [{ flags: 'a' }, /^flags must be an object/],
    [{ peerTls: [] }, /^peerTls must be an object/],
    [{ peerTls: 'a' }, /^peerTls must be an object/],
    [{ peerTls: { cipherSuites: 'a' } }, /^peerTls.cipherSuites must be a list/],
    [{ dataDir: new URL('http://a') }, /^dataDir must be a path/],
    [{ worker: true, disk: {} }, /^a worker cannot use the disk/],
  ] as const) {
    assert.throws(() => checkOptions(untyped(wrong)), { code: 'embed/option', message });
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
    await assert.rejects(startQuorate({ inMemory: true, clientUrls, clientTls }), { code: 'embed/option' });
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
