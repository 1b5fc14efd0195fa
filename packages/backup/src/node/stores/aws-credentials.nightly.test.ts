import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import nodeTls from 'node:tls';
import { inspect } from 'node:util';
import { Authority } from '@quorate/tls/testing';
import { fileWith, issueCertificate, temporaryDirectory } from './testing/fixtures.ts';
import { startProxy } from './testing/mock-network.ts';
import { startRoles } from './testing/mock-roles.ts';
import { tag } from './testing/mock-s3.ts';

const profile = (t: TestContext, ...lines: string[]) => ({
  AWS_CONFIG_FILE: fileWith(t, `[default]\n${lines.join('\n')}`),
});
const identity = (t: TestContext) => ({
  AWS_WEB_IDENTITY_TOKEN_FILE: fileWith(t, 'first\n'),
  AWS_ROLE_ARN: 'arn:role',
});
const needsDefaultCas = { skip: !('setDefaultCACertificates' in nodeTls) && 'Node.js cannot set the default CAs' };
const needsEnvProxy = { skip: !process.allowedNodeEnvironmentFlags.has('--use-env-proxy') && 'Node.js uses no proxy' };
const keys = 'aws_access_key_id = profile\naws_secret_access_key = secret';
const refusal = (code: string) => [400, tag('Error', tag('Code', code), tag('Message', 'bad first'))] as const;

test('a web identity comes before the keys of a profile, is retried, and is renewed with the newest token', async (t) => {
  const { requests, faults, open, expire } = await startRoles(t);
  const env = { ...identity(t), ...profile(t, keys) };
  const { signer } = await open(env);
  faults.push(refusal('InvalidIdentityToken'), refusal('IDPCommunicationError'));
  await assert.rejects(signer(), { code: 'backup/target', message: /role arn:role: .*bad \*\*\*$/ });
  await Promise.all([signer(), signer()]);
  fs.writeFileSync(env.AWS_WEB_IDENTITY_TOKEN_FILE, 'second');
  expire();
  assert.equal(await signer(), 'AssumeRoleWithWebIdentity-4');
  const tokens = requests.map(({ form }) => form.get('WebIdentityToken'));
  assert.deepEqual(tokens, ['first', 'first', 'first', 'second']);
});

test('a web identity uses a given endpoint with any region, and beside the settings for FIPS and IPv6', async (t) => {
  const { signerWith } = await startRoles(t);
  const env = { AWS_REGION: 'my_region', AWS_USE_FIPS_ENDPOINT: 'true', AWS_USE_DUALSTACK_ENDPOINT: 'true' };
  assert.equal(await signerWith({ ...identity(t), ...env }), 'AssumeRoleWithWebIdentity-1');
});

test('STS is reached through the tunnel of a proxy', async (t) => {
  const { tls, AWS_CA_BUNDLE } = issueCertificate(t);
  const [{ url, signerWith }, proxy] = [await startRoles(t, tls), await startProxy(t)];
  const AWS_ENDPOINT_URL_STS = url.replace('127.0.0.1', 'role.test');
  await signerWith({ ...identity(t), AWS_CA_BUNDLE, AWS_ENDPOINT_URL_STS, HTTPS_PROXY: proxy.url });
  assert.equal(proxy.requests[0]?.method, 'CONNECT');
});

test('AWS_CA_BUNDLE applies to the web identity of a source profile', async (t) => {
  const { tls, AWS_CA_BUNDLE } = issueCertificate(t);
  const { signerWith } = await startRoles(t, tls);
  const source = `[profile web]\nrole_arn = arn:web\nweb_identity_token_file = ${fileWith(t, 'first')}`;
  const env = profile(t, 'role_arn = arn:role', 'source_profile = web', source);
  assert.equal(await signerWith({ ...env, AWS_CA_BUNDLE }), 'AssumeRole-2');
});

test('a profile with SSO needs a login, and then uses its token', async (t) => {
  const { url, requests, open } = await startRoles(t);
  const HOME = temporaryDirectory(t);
  const session = `[sso-session s]\nsso_region = eu-west-1\nsso_start_url = ${url}`;
  const { signer } = await open({
    HOME,
    ...profile(t, 'sso_session = s', 'sso_account_id = 1', 'sso_role_name = r', session),
  });
  await assert.rejects(signer(), { code: 'backup/target', message: /aws sso login/ });
  const file = path.join(HOME, '.aws/sso/cache', `${createHash('sha1').update('s').digest('hex')}.json`);
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.writeFileSync(file, JSON.stringify({ accessToken: 'login', expiresAt: '2999-01-01T00:00:00Z' }));
  assert.equal(await signer(), 'sso-1');
  assert.equal(requests[0]?.headers['x-amz-sso_bearer_token'], 'login');
});

test('a credential_process runs with the variables of the store', async (t) => {
  const { signerWith } = await startRoles(t);
  const KEYS = JSON.stringify({ Version: 1, AccessKeyId: 'program', SecretAccessKey: 'secret' });
  const env = profile(t, `credential_process = "${process.execPath}" -p process.env.KEYS`);
  assert.equal(await signerWith({ ...env, KEYS }), 'program');
});

test('the role of a container comes after the keys of a profile, with the newest token', async (t) => {
  const { url, requests, faults, open, signerWith, expire } = await startRoles(t);
  const file = fileWith(t, 'first\n');
  const env = { AWS_CONTAINER_CREDENTIALS_FULL_URI: url, AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE: file };
  assert.equal(await signerWith({ ...env, ...profile(t, keys) }), 'profile');
  const { signer } = await open(env);
  faults.push([200, '{"AccessKeyId":']);
  assert.equal(await signer(), 'container-2');
  fs.writeFileSync(file, 'second');
  expire();
  assert.equal(await signer(), 'container-3');
  const tokens = requests.map(({ headers }) => headers.authorization);
  assert.deepEqual(tokens, ['first', 'first', 'second']);
});

test('AWS_CA_BUNDLE applies to the agent of a container', needsDefaultCas, async (t) => {
  const { tls, AWS_CA_BUNDLE } = issueCertificate(t);
  const { url, signerWith } = await startRoles(t, tls);
  const other = fileWith(t, new Authority('other').certificate);
  const both = fileWith(t, [other, AWS_CA_BUNDLE].map((file) => fs.readFileSync(file)).join('\n'));
  const env = { AWS_CONTAINER_CREDENTIALS_FULL_URI: url };
  assert.equal(await signerWith({ ...env, AWS_CA_BUNDLE: both }), 'container-1');
  await assert.rejects(signerWith({ ...env, AWS_CA_BUNDLE: other }, { attemptsMax: 1 }), /certificate/);
});

test('the role of an instance uses no proxy under NODE_USE_ENV_PROXY', needsEnvProxy, async (t) => {
  const [{ signerWith }, proxy] = [await startRoles(t), await startProxy(t)];
  const env = { NODE_USE_ENV_PROXY: '1', HTTP_PROXY: proxy.url };
  await signerWith(env);
  await signerWith({ ...env, ...profile(t, 'role_arn = arn:role', 'credential_source = Ec2InstanceMetadata') });
  assert.equal(proxy.requests.length, 0);
});

test('no later source replaces a web identity or the role of a container that fails', async (t) => {
  const { url, requests, faults, signerWith } = await startRoles(t);
  const container = { AWS_CONTAINER_CREDENTIALS_FULL_URI: url };
  const missing = { ...identity(t), AWS_WEB_IDENTITY_TOKEN_FILE: path.join(temporaryDirectory(t), 'missing') };
  await assert.rejects(signerWith({ ...missing, ...profile(t, keys), ...container }), /role arn:role: ENOENT/);
  faults.push([403, '']);
  await assert.rejects(signerWith(container), /the container: HTTP status 403$/);
  assert.equal(requests.length, 1);
});

test('a failure of the agent of a container is reported with its reason, but without secrets', async (t) => {
  const { url, faults, open } = await startRoles(t);
  const env = { AWS_CONTAINER_CREDENTIALS_FULL_URI: url, AWS_CONTAINER_AUTHORIZATION_TOKEN: 'hunter3' };
  const { signer } = await open(env, { attemptsMax: 1 });
  faults.push([200, 'hunter2'], [403, 'no role for hunter3']);
  assert.doesNotMatch(await signer().then(() => 'hunter2', inspect), /hunter2/);
  await assert.rejects(signer(), { code: 'backup/target', message: /the container: .*403: no role for \*\*\*$/ });
});

test('the agent of a container may write the expiration with an offset', async (t) => {
  const { url, faults, signerWith } = await startRoles(t);
  for (const Expiration of ['2099-01-01T00:00:00+00:00', '2099-01-01T00:00:00.123456-08:00']) {
    const body = JSON.stringify({ AccessKeyId: 'offset', SecretAccessKey: 's', Token: 't', Expiration });
    faults.push([200, body], [200, body]);
    assert.equal(await signerWith({ AWS_CONTAINER_CREDENTIALS_FULL_URI: url }, { attemptsMax: 1 }), 'offset');
  }
});

test('the role of an instance comes from IMDSv2 after a failure, and is kept although it has expired', async (t) => {
  const { faults, open } = await startRoles(t);
  faults.push([503, '']);
  const { signer } = await open();
  assert.deepEqual([await signer(), await signer()], ['instance-7', 'instance-7']);
});

test('a metadata service that is turned off or silent gives no credentials', async (t) => {
  const { requests, faults, open, signerWith } = await startRoles(t);
  const off = { AWS_EC2_METADATA_DISABLED: 'TRUE' };
  await assert.rejects(open(off), { code: 'backup/target', message: /^there are no credentials .*KEY$/ });
  const env = profile(t, 'role_arn = arn:role', 'credential_source = Ec2InstanceMetadata');
  await assert.rejects(signerWith({ ...off, ...env }), { code: 'backup/target' });
  assert.equal(requests.length, 0);
  faults.push('silence', 'silence');
  await assert.rejects(open({}, { probeTimeoutMs: 20 }), /there are no credentials .*EC2 instance: .*does not respond/);
});

test('the SDK stops when the store closes, and at its time limit', async (t) => {
  const { server, url, faults, open, signerWith } = await startRoles(t);
  const env = { AWS_CONTAINER_CREDENTIALS_FULL_URI: url };
  faults.push('silence', 'silence');
  const { store, signer } = await open(env, { timeoutMs: 3_600_000 });
  const failed = assert.rejects(signer(), /is closed/);
  const [{ socket }] = await once(server, 'request');
  store.close();
  await Promise.all([failed, once(socket, 'close')]);
  await assert.rejects(signerWith(env, { credentialsTimeoutMs: 1 }), /no result after 0.001 s/);
});
