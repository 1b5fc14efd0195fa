import assert from 'node:assert/strict';
import fs from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { describe, it, type TestContext } from 'node:test';
import { inspect } from 'node:util';
import type { Env } from './aws-profile.ts';
import type { S3Limits } from './s3-limits.ts';
import { fileWith, issueCertificate, lastSigner, noKeys, openOnMock, startMock } from './testing/fixtures.ts';
import { listen, startProxy } from './testing/mock-network.ts';
import { errorReply, tag } from './testing/mock-s3.ts';

const rolesPath = '/latest/meta-data/iam/security-credentials/';

/** Starts S3, and one server on loopback that acts as the agent of a container and as the metadata service. */
async function setUp(t: TestContext, tls?: https.ServerOptions) {
  const s3 = await startMock(t);
  const role = {
    requests: [] as http.IncomingMessage[],
    /** Replaces the next responses. */
    faults: [] as ([status: number, body: string] | 'silence' | undefined)[],
    lifetimeMs: 3_600_000,
    generation: 1,
  };
  const serve = ({ method, url = '', headers }: http.IncomingMessage): [number, string] => {
    const isInstance = url.startsWith('/latest/');
    if (url === '/latest/api/token')
      return method === 'PUT' && headers['x-aws-ec2-metadata-token-ttl-seconds'] ? [200, 'session'] : [400, ''];
    if (isInstance && headers['x-aws-ec2-metadata-token'] !== 'session') return [401, ''];
    if (url === rolesPath) return [200, 'the-role'];
    if (isInstance && url !== `${rolesPath}the-role`) return [404, ''];
    const AccessKeyId = `${isInstance ? 'instance' : 'container'}-${role.generation}`;
    const Expiration = new Date(Date.now() + role.lifetimeMs).toISOString();
    return [200, JSON.stringify({ AccessKeyId, SecretAccessKey: 'secret', Token: 'token', Expiration })];
  };
  const server: http.Server = tls === undefined ? http.createServer() : https.createServer(tls);
  server.on('request', (request, response) => {
    role.requests.push(request);
    const reply = role.faults.shift() ?? serve(request);
    if (reply !== 'silence') response.writeHead(reply[0]).end(reply[1]);
  });
  const url = `${tls === undefined ? 'http' : 'https'}://127.0.0.1:${await listen(t, server)}`;
  const roleUrl = url.replace('127.0.0.1', 'role.test');
  const open = (env: Env = {}, limits: Partial<S3Limits> = { probeTimeoutMs: 15_000 }) =>
    openOnMock(t, s3, { env: { ...noKeys, AWS_EC2_METADATA_DISABLED: '', ...env }, limits, roleUrl });
  const signerWith = async (env: Env): Promise<unknown> => {
    await (await open(env)).list('');
    return lastSigner(s3)[0];
  };
  return { s3, role, url, roleUrl, open, signerWith };
}

describe('the role of a container', () => {
  it('comes from EKS Pod Identity with the newest token, and is renewed', async (t) => {
    const { s3, role, url, open } = await setUp(t);
    const file = fileWith(t, 'first\n');
    const store = await open({
      AWS_CONTAINER_CREDENTIALS_FULL_URI: `${url}/v1/credentials`,
      AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: file,
      AWS_CONTAINER_AUTHORIZATION_TOKEN: 'unused',
    });
    await Promise.all([store.list(''), store.list('')]);
    assert.deepEqual(lastSigner(s3), ['container-1', 'us-east-1', 'token']);
    fs.writeFileSync(file, 'second');
    role.generation++;
    s3.inject('ListObjects', errorReply(400, 'ExpiredToken'));
    await store.list('');
    assert.equal(lastSigner(s3)[0], 'container-2');
    const tokens = role.requests.map(({ headers }) => headers.authorization);
    assert.deepEqual(tokens, ['first', 'second']);
  });

  it('comes from ECS, also after failures of its agent', async (t) => {
    const { role, signerWith } = await setUp(t);
    role.faults.push([503, ''], [429, ''], [200, '{"AccessKeyId":']);
    assert.equal(await signerWith({ AWS_CONTAINER_CREDENTIALS_RELATIVE_URI: '/v2/id?a=b' }), 'container-1');
    assert.equal(role.requests.at(-1)?.url, '/v2/id?a=b');
  });

  it('is not replaced by the role of the instance after a refusal, whose message repeats no token', async (t) => {
    const { role, url, open } = await setUp(t);
    role.faults.push([400, 'hunter2 has expired']);
    const store = await open({ AWS_CONTAINER_CREDENTIALS_FULL_URI: url, AWS_CONTAINER_AUTHORIZATION_TOKEN: 'hunter2' });
    await assert.rejects(store.list(''), { code: 'backup/target', message: /container: .*400.*\*\*\* has expired$/ });
    assert.equal(role.requests.length, 1);
  });

  it('is not requested with wrong settings', async (t) => {
    const { role, url, roleUrl, signerWith } = await setUp(t);
    const valid = { AWS_CONTAINER_CREDENTIALS_FULL_URI: url };
    for (const [env, message] of [
      [{ AWS_CONTAINER_CREDENTIALS_FULL_URI: roleUrl }, /must start with https:/],
      [{ AWS_CONTAINER_CREDENTIALS_RELATIVE_URI: 'v2' }, /must start with a slash/],
      [{ ...valid, AWS_CONTAINER_AUTHORIZATION_TOKEN: 'a\nb' }, /line break/],
      [{ ...valid, AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: `${fileWith(t, '')}.missing` }, /cannot read AWS_CONT/],
    ] as const) {
      await assert.rejects(signerWith(env), { code: 'backup/target', message });
    }
    assert.equal(role.requests.length, 0);
  });
});

describe('the role of an instance', () => {
  it('comes from IMDSv2, and is renewed', async (t) => {
    const { s3, role, open } = await setUp(t);
    role.faults.push([503, '']);
    const store = await open();
    await store.list('');
    assert.deepEqual(lastSigner(s3), ['instance-1', 'us-east-1', 'token']);
    role.generation++;
    s3.inject('ListObjects', errorReply(400, 'ExpiredToken'));
    await store.list('');
    assert.equal(lastSigner(s3)[0], 'instance-2');
  });

  it('comes from the endpoint in a variable or in the profile', async (t) => {
    const [{ role, signerWith }, { url }] = [await setUp(t), await setUp(t)];
    const AWS_CONFIG_FILE = fileWith(t, `[default]\nec2_metadata_service_endpoint = ${url}`);
    assert.equal(await signerWith({ AWS_EC2_METADATA_SERVICE_ENDPOINT: url }), 'instance-1');
    assert.equal(await signerWith({ AWS_CONFIG_FILE }), 'instance-1');
    assert.equal(role.requests.length, 0);
  });

  it('is not requested for each file while EC2 serves expired credentials', async (t) => {
    const { role, open } = await setUp(t);
    role.lifetimeMs = -3_600_000;
    const store = await open();
    await store.list('');
    role.requests.length = 0;
    await store.list('');
    assert.equal(role.requests.length, 0);
  });

  it('is reported as missing when the store opens', async (t) => {
    const { role, open } = await setUp(t);
    const missing = (cause: string) => ({
      code: 'backup/target',
      message: new RegExp(`^there are no credentials for S3 .*: set AWS_ACCESS_KEY_ID .*${cause}`),
    });
    await assert.rejects(open({ AWS_EC2_METADATA_DISABLED: 'TRUE' }), missing('KEY$'));
    assert.equal(role.requests.length, 0);
    role.faults.push(undefined, [404, '<html>']);
    await assert.rejects(open(), missing('the instance has no role'));
    role.faults.push(undefined, undefined, [200, 'hunter2'], undefined, undefined, [200, 'hunter2']);
    assert.doesNotMatch(await open().then(() => 'hunter2', inspect), /hunter2/);
    role.faults.push('silence', 'silence');
    await assert.rejects(open({}, { probeTimeoutMs: 20 }), missing('has not responded for 0.02 s'));
  });
});

describe('the sources of credentials', () => {
  it('have the order of the AWS CLI', async (t) => {
    const { role, signerWith } = await setUp(t);
    const container = { AWS_CONTAINER_CREDENTIALS_RELATIVE_URI: '/v2' };
    const profile = (text: string) => ({ ...container, AWS_CONFIG_FILE: fileWith(t, `[default]\n${text}`) });
    const keys = profile('aws_access_key_id = profile\naws_secret_access_key = secret');
    assert.equal(await signerWith({ ...keys, AWS_ACCESS_KEY_ID: 'env', AWS_SECRET_ACCESS_KEY: 'secret' }), 'env');
    assert.equal(await signerWith(keys), 'profile');
    await assert.rejects(signerWith(profile('role_arn = other')), /role_arn, which is not supported/);
    assert.equal(role.requests.length, 0);
    assert.equal(await signerWith(profile('region = eu-1')), 'container-1');
  });

  it('of a container and of an instance never use a proxy', async (t) => {
    const { tls, AWS_CA_BUNDLE } = issueCertificate(t);
    const [plain, secure, proxy] = [await setUp(t), await setUp(t, tls), await startProxy(t)];
    const env = { AWS_CA_BUNDLE, HTTP_PROXY: proxy.url, HTTPS_PROXY: proxy.url };
    assert.equal(await plain.signerWith(env), 'instance-1');
    assert.equal(await plain.signerWith({ ...env, AWS_CONTAINER_CREDENTIALS_RELATIVE_URI: '/v2' }), 'container-1');
    assert.equal(
      await secure.signerWith({ ...env, AWS_CONTAINER_CREDENTIALS_FULL_URI: secure.roleUrl }),
      'container-1',
    );
    assert.equal(proxy.requests.length, 0);
  });

  it('reach STS through a proxy only inside a tunnel', async (t) => {
    const { tls, AWS_CA_BUNDLE } = issueCertificate(t);
    const [{ signerWith }, proxy] = [await setUp(t), await startProxy(t)];
    const values = { AccessKeyId: 'web', SecretAccessKey: 'b', SessionToken: 'c', Expiration: '2999-01-01' };
    const body = tag('Credentials', ...Object.entries(values).map(([name, value]) => tag(name, value)));
    const identity = { AWS_WEB_IDENTITY_TOKEN_FILE: fileWith(t, 'token'), AWS_ROLE_ARN: 'arn:role' };
    for (const sts of [await startMock(t), await startMock(t, tls)]) {
      sts.inject('AssumeRoleWithWebIdentity', { body });
      const AWS_ENDPOINT_URL_STS = sts.url.replace('127.0.0.1', 'role.test');
      const env = { ...identity, AWS_CA_BUNDLE, AWS_ENDPOINT_URL_STS, HTTP_PROXY: proxy.url, HTTPS_PROXY: proxy.url };
      assert.equal(await signerWith(env), 'web');
    }
    const methods = proxy.requests.map(({ method }) => method);
    assert.deepEqual(methods, ['CONNECT']);
  });
});
