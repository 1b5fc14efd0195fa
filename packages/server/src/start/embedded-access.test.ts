import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { type TestContext, test } from 'node:test';
import { silentLogger } from '@quorate/base';
import { Authority, CertificateFolder, type PairOptions } from '@quorate/tls/testing';
import { makeConfig } from '../config/config.ts';
import { parseArguments } from '../config/parse.ts';
import { insideOf } from './member-inside.ts';
import type { QuorateOptions } from './quorate-options.ts';
import { startMember } from './start-member.ts';
import { startQuorate } from './start-quorate.ts';

function setUp(t: TestContext) {
  const [files, authority] = [new CertificateFolder(), new Authority()];
  t.after(() => files.remove());
  const trustedCaFile = files.write(authority.certificate);
  const clientTls = { ...authority.issueFiles(files), trustedCaFile, clientCertAuth: true };
  const start = async ({ flags, ...options }: QuorateOptions) => {
    const member = await startQuorate({
      inMemory: true,
      quiet: true,
      ...options,
      flags: { 'bcrypt-cost': 4, ...flags },
    });
    t.after(() => member.stop());
    return member;
  };
  return { files, authority, clientTls, start };
}

test('--initial-auth without a password file needs a listener that verifies the certificates of clients', async (t) => {
  const { clientTls, start } = setUp(t);
  const flags = { 'initial-auth': true };
  const onlyHttp = { ...flags, 'listen-client-http-urls': 'https://127.0.0.1:0' };
  for (const options of [
    { flags, clientTls: { ...clientTls, clientCertAuth: false } },
    { flags: onlyHttp, clientTls, clientUrls: ['http://127.0.0.1:0'] },
  ]) {
    await assert.rejects(start(options), { code: 'config/start', message: /root could not log in/ });
  }
});

test('a member does not start with a restriction that it cannot obey, and names it as the caller has', async (t) => {
  const { clientTls, start } = setUp(t);
  for (const [name, options, message] of [
    [
      'an option without a CA',
      { clientTls: { ...clientTls, trustedCaFile: '' } },
      /^clientTls.clientCertAuth .*: set clientTls.trustedCaFile$/,
    ],
    [
      'an option without TLS',
      { clientTls: { allowedHostnames: ['app'] } },
      /^clientTls.allowedHostnames cannot restrict access/,
    ],
    ['a flag without TLS', { flags: { 'client-cert-auth': true } }, /^--client-cert-auth cannot restrict access/],
  ] as const)
    await assert.rejects(start(options), { code: 'embed/option', message }, name);
  const config = makeConfig(parseArguments(['--listen-peer-urls=http://127.0.0.1:0', '--peer-crl-file=crl']), {
    inMemory: true,
  });
  await assert.rejects(startMember(config, { logger: silentLogger, onFatal() {} }), {
    code: 'tls/config',
    message: /^--peer-crl-file cannot restrict access/,
  });
});

test("the peer port refuses a user's certificate of a shared CA, unless the allowed names have it", async (t) => {
  const { files, authority, clientTls, start } = setUp(t);
  // The same CA counts as shared in another file too.
  const peerTls = { ...clientTls, trustedCaFile: files.write(authority.certificate) };
  const statuses = async (allowedCommonNames: string[], ...owners: PairOptions[]) => {
    const peerUrls = ['https://127.0.0.1:0'];
    const member = insideOf(await start({ clientTls, peerUrls, peerTls: { ...peerTls, allowedCommonNames } }));
    const url = `${member.cluster.members[0]?.peerUrls[0]}/raft/probing`;
    const found = owners.map(async (owner) => {
      const sent = request(url, { agent: false, ca: authority.certificate, ...authority.issue(owner) }).end();
      return ((await once(sent, 'response')) as [IncomingMessage])[0].resume().statusCode;
    });
    return [member.config.sharesAuthority, ...(await Promise.all(found))];
  };
  const user: PairOptions = { commonName: 'app', hosts: [] };
  assert.deepEqual(await statuses([], {}, user, { usages: ['client'] }), [true, 200, 401, 401]);
  assert.deepEqual(await statuses(['app'], user), [false, 200]);
});

test('the name in a certificate is a user for gRPC, and the gateway then refuses the certificate', async (t) => {
  const { authority, clientTls, start } = setUp(t);
  const root = { ca: authority.certificate, ...authority.issue({ commonName: 'root' }) };
  const gatewayStatus = async (url: string | undefined) => {
    const sent = request(`${url}/v3/kv/range`, { method: 'POST', agent: false, ...root }).end('{"key":"YQ=="}');
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    return response.resume().statusCode;
  };
  assert.equal(await gatewayStatus((await start({ clientTls })).clientUrls[0]), 200);
  const clientUrls = ['http://127.0.0.1:0', 'https://127.0.0.1:0'];
  const member = await start({ clientTls, clientUrls, flags: { 'initial-auth': true } });
  assert.equal(insideOf(member).isAuthEnabled(), true);
  assert.equal(await gatewayStatus(member.clientUrls[1]), 400);
});

test('root logs in with the password of its file, and the audit log is complete when the member has stopped', async (t) => {
  const { files, start } = setUp(t);
  const auditLog = files.write('');
  const member = await start({
    flags: { 'initial-root-password-file': files.write('secret\n'), 'audit-log': auditLog },
  });
  await assert.rejects(member.client().put('key', 'anonymous'), /user name is empty/);
  await member.client({ credentials: { user: 'root', password: 'secret' } }).put('key', 'value');
  await member.stop();
  const lines = readFileSync(auditLog, 'utf8').split('\n');
  const users = lines.filter((line) => line.includes('Put')).map((line) => JSON.parse(line).user);
  assert.deepEqual(users, ['', 'root']);
});
