import assert from 'node:assert/strict';
import fs from 'node:fs';
import path from 'node:path';
import { describe, it } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { silentLogger } from '@quorate/base';
import { Authority } from '@quorate/tls/testing';
import { readProfile } from './aws-profile.ts';
import { CredentialsCache } from './credentials-cache.ts';
import { bucketUrl, readS3Config } from './s3-config.ts';
import { detailsOf } from './store-error.ts';
import { fileWith, lastSigner, noKeys, openOnMock, startMock, temporaryDirectory } from './testing/fixtures.ts';
import { errorReply } from './testing/mock-s3.ts';
import { proxyError } from './tls-agent.ts';

const keysOf = (id: string): string => `aws_access_key_id = ${id}\r\naws_secret_access_key=secret\r\n`;

describe('the settings of S3', () => {
  it('prefer variables to files and ignore their line breaks', async (t) => {
    const s3 = await startMock(t);
    const env = {
      AWS_CONFIG_FILE: fileWith(t, `[default]\nregion=file\naws_session_token=file\n${keysOf('file')}`),
      AWS_ACCESS_KEY_ID: 'id\n',
      AWS_SESSION_TOKEN: 'token\r\n',
      AWS_REGION: 'first\n',
      AWS_DEFAULT_REGION: 'second',
      AWS_ENDPOINT_URL_S3: `${s3.url}/\n`,
      AWS_ENDPOINT_URL: 'unused',
    };
    await (await openOnMock(t, s3, { env })).list('');
    assert.deepEqual(lastSigner(s3), ['id', 'first', 'token']);
  });

  it('come from a profile in files as editors write them', async (t) => {
    const s3 = await startMock(t);
    const HOME = temporaryDirectory(t);
    fs.mkdirSync(path.join(HOME, '.aws'));
    const config = `\ufeff[profile  b] # c\r\n; region = no\r\ns3 =\r\n  region = no\r\nRegion = eu-1 # c\r\nservices = own\r\n`;
    const services = `[services own]\ns3 =\n  endpoint_url = ${s3.url}\n[default]\nregion = no`;
    fs.writeFileSync(path.join(HOME, '.aws', 'config'), config + services);
    fs.writeFileSync(path.join(HOME, '.aws', 'credentials'), `\ufeff[b]\r\n${keysOf('id')}`, 'utf16le');
    const env = { ...noKeys, HOME, USERPROFILE: HOME, AWS_PROFILE: 'b' };
    // The variable keeps the requests on loopback even if the file is misread.
    await (await openOnMock(t, s3, { env })).list('');
    assert.deepEqual(lastSigner(s3), ['id', 'eu-1', undefined]);
    const { endpoint } = await readS3Config(env, await readProfile(env), silentLogger);
    assert.equal(endpoint?.origin, s3.url);
  });

  it('take rotated keys from the file when the old ones are rejected', async (t) => {
    const s3 = await startMock(t);
    const file = fileWith(t, `[default]\n${keysOf('old')}`);
    const store = await openOnMock(t, s3, { env: { ...noKeys, AWS_SHARED_CREDENTIALS_FILE: file } });
    await store.list('');
    fs.writeFileSync(file, `[default]\n${keysOf('new')}`);
    s3.inject('ListObjects', errorReply(403, 'InvalidAccessKeyId'));
    await store.list('');
    assert.equal(lastSigner(s3)[0], 'new');
  });

  it('are rejected with their cause when the store opens', async (t) => {
    const s3 = await startMock(t);
    const withRole = fileWith(t, `[default]\nrole_arn = a\n${keysOf('id')}`);
    for (const [name, env, message] of [
      ['no credentials', noKeys, /no credentials for S3/],
      ['a blank secret key', { AWS_SECRET_ACCESS_KEY: ' ' }, /but AWS_SECRET_ACCESS_KEY is not/],
      ['a line break in the session token', { AWS_SESSION_TOKEN: 'a\nb' }, /line break/],
      ['a missing profile', { AWS_PROFILE: 'missing' }, /profile "missing"/],
      ['a role without source credentials', { ...noKeys, AWS_CONFIG_FILE: withRole }, /role_arn, and needs either/],
      ['a web identity without a role', { ...noKeys, AWS_WEB_IDENTITY_TOKEN_FILE: 'token' }, /AWS_ROLE_ARN/],
      ['a directory as the config file', { AWS_CONFIG_FILE: temporaryDirectory(t) }, /cannot read AWS_CONFIG_FILE/],
      ['a space in the region', { AWS_REGION: 'eu west' }, /region/],
      ['an endpoint without a scheme', { AWS_ENDPOINT_URL: 'localhost:9000' }, /starts with https:/],
      [
        'an endpoint with credentials',
        { AWS_ENDPOINT_URL: 'http://a:b@localhost' },
        /^AWS_ENDPOINT_URL must not contain credentials$/,
      ],
      [
        'a variable that is neither true nor false',
        { AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: '1' },
        /AWS_IGNORE_CONFIGURED_ENDPOINT_URLS/,
      ],
      ['a blank access key id', { AWS_ACCESS_KEY_ID: ' ' }, /but AWS_ACCESS_KEY_ID is not/],
      ['a missing CA bundle', { AWS_CA_BUNDLE: `${withRole}.missing` }, /cannot read AWS_CA_BUNDLE/],
      ['a CA bundle without a certificate', { AWS_CA_BUNDLE: withRole }, /no certificate/],
    ] as const) {
      await assert.rejects(openOnMock(t, s3, { env }), { code: 'backup/target', message }, name);
    }
  });

  it('put the bucket into the host name only where that works', () => {
    const url = (bucket: string, region: string, endpoint?: string, addressingStyle?: string): string => {
      const custom = endpoint === undefined ? undefined : new URL(endpoint);
      return bucketUrl({ region, endpoint: custom, addressingStyle, ca: undefined }, bucket).href;
    };
    assert.equal(url('b', 'eu-west-1'), 'https://b.s3.eu-west-1.amazonaws.com/');
    assert.equal(url('a.b', 'cn-north-1'), 'https://s3.cn-north-1.amazonaws.com.cn/a.b/');
    assert.equal(url('b', 'r', 'http://s3.example:9000/base/'), 'http://s3.example:9000/base/b/');
    assert.equal(url('b', 'r', 'https://s3.example', 'virtual'), 'https://b.s3.example/');
    assert.equal(url('b', 'r', 'http://127.0.0.1', 'virtual'), 'http://127.0.0.1/b/');
  });

  it('trust the CA of AWS_CA_BUNDLE, and explain a failure of TLS', async (t) => {
    const authority = new Authority();
    const s3 = await startMock(t, authority.issue({ commonName: 'server' }));
    const AWS_CA_BUNDLE = fileWith(t, authority.certificate);
    await (await openOnMock(t, s3, { env: { AWS_CA_BUNDLE } })).list('');
    await assert.rejects((await openOnMock(t, s3)).list(''), { code: 'backup/target', message: /AWS_CA_BUNDLE/ });
    const AWS_ENDPOINT_URL = (await startMock(t)).url.replace('http', 'https');
    const plain = await openOnMock(t, s3, { env: { AWS_CA_BUNDLE, AWS_ENDPOINT_URL } });
    await assert.rejects(plain.list(''), { code: 'backup/target', message: /does not use TLS/ });
  });
});

describe('CredentialsCache', () => {
  it('renews credentials early, and keeps them until they expire if that fails', async () => {
    let nowMs = 0;
    let next: string | undefined = 'one';
    const source = async () => {
      const credentials = { accessKeyId: next ?? assert.fail('away'), secretAccessKey: '', sessionToken: undefined };
      return { credentials, refreshAfterMs: 100_000, expiresAfterMs: 200_000 };
    };
    const cache = new CredentialsCache({ source, clock: { wallMs: () => nowMs }, logger: silentLogger });
    const idAt = async (seconds: number): Promise<string> => {
      await setImmediate();
      nowMs = seconds * 1000;
      return (await cache.get()).accessKeyId;
    };
    assert.equal(await idAt(0), 'one');
    next = 'two';
    assert.deepEqual([await idAt(99), await idAt(100), await idAt(101)], ['one', 'one', 'two']);
    next = undefined;
    assert.deepEqual([await idAt(200), await idAt(299)], ['two', 'two']);
    await assert.rejects(idAt(300), /away/);
  });
});

it('the refusal of a proxy is transient only after a timeout, throttling or a server error', () => {
  const proxy = { url: new URL('http://proxy.test'), headers: {} };
  const verdictOf = (status: number) => {
    const error = proxyError(proxy, new URL('https://s3.test'), status);
    return [error.code, detailsOf(error).isTransient === true];
  };
  for (const status of [408, 429, 500, 502, 503])
    assert.deepEqual(verdictOf(status), ['backup/store', true], `${status}`);
  for (const status of [302, 400, 403, 407, 499])
    assert.deepEqual(verdictOf(status), ['backup/target', false], `${status}`);
});
