import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { createServer as createTlsServer } from 'node:tls';
import { errors, GrpcStatus } from '@quorate/api';
import { advice } from '@quorate/base';
import { EtcdError, UnknownOutcomeError } from '@quorate/client';
import { freePort } from '@quorate/harness';
import { Authority, CertificateFolder } from '@quorate/tls/testing';
import { runProgram } from './command-line/testing/run-program.ts';
import { describeFailure } from './ctl/call-failure.ts';
import { runCtl } from './ctl/main.ts';
import { connectionProblem } from './dashboard/connection-problem.ts';
import { listenOnLoopback, startInMemory } from './testing/servers.ts';

/** Returns what a terminal shows on stderr. */
async function ctl(endpoints: string, line: string): Promise<string> {
  const args = [`--endpoints=${endpoints}`, '--dial-timeout=30s', ...line.split(' ')];
  return (await runProgram((program) => runCtl('quorate ctl', args, program), { isTerminal: true })).stderr;
}

test('the name of a write limit chooses no advice', async (t) => {
  const names = ['events', 'settings', 'presets', 'issuers', 'ECONNREFUSED'];
  const limits = names.map((name) => `name=${name} prefix=/${name}/ keys=1 mode=enforce`).join(', ');
  const [url = ''] = (await startInMemory(t, { flags: { 'write-limits': limits } })).clientUrls;
  for (const name of names) {
    assert.equal(await ctl(url, `put /${name}/a v`), '');
    assert.equal(
      await ctl(url, `put /${name}/b v`),
      `Error: rpc error: code = ResourceExhausted desc = quorate: write limit "${name}" exceeded: keys=1\n`,
    );
  }
});

test('the doctor advises on a failed connection by its cause, whatever the endpoint is called', async (t) => {
  const [authority, folder] = [new Authority(), new CertificateFolder()];
  t.after(() => folder.remove());
  const trusted = `--cacert=${folder.write(authority.certificate)}`;
  const secure = async (fields: Parameters<Authority['issue']>[0]) => {
    const server = createTlsServer({ ...authority.issue(fields), ALPNProtocols: ['h2'] }, (socket) =>
      socket.on('error', () => {}).once('data', () => socket.end()),
    );
    return `https://127.0.0.1:${await listenOnLoopback(t, server)}`;
  };
  const plain = async (response: string) => {
    const server = createServer((socket) => socket.on('error', () => {}).once('data', () => socket.end(response)));
    return `127.0.0.1:${await listenOnLoopback(t, server)}`;
  };
  const http1 = await plain('HTTP/1.1 400 Bad Request\r\n\r\n');
  const badCertificateAlert = '\x15\x03\x03\x00\x02\x02\x2a';
  const expired = { notBefore: new Date('2020-01-01'), notAfter: new Date('2021-01-01') };
  const cases: readonly (readonly [endpoint: string, flag: string, advice: keyof typeof advice | undefined])[] = [
    [`127.0.0.1:${await freePort()}`, '', 'connection/refused'],
    [http1, '', 'connection/http1'],
    [await plain(''), '', 'connection/closed'],
    [`https://${http1}`, trusted, 'tls/plain'],
    [await secure({}), `--cacert=${folder.write(new Authority().certificate)}`, 'tls/authority'],
    [await secure(expired), trusted, 'tls/dates'],
    [await secure({ hosts: ['issuer.example'] }), trusted, 'tls/name'],
    [await secure({}), trusted, 'tls/closed'],
    [`https://${await plain(badCertificateAlert)}`, trusted, 'tls/client'],
    [`unix://${folder.write('')}.settings-issuer.sock`, '', undefined],
  ];
  const rows = Object.entries(advice).filter(([key]) => /^(?:tls|connection)\/(?!all-refused)/.test(key));
  for (const [endpoint, flag, expected] of cases) {
    const args = `doctor -w json --endpoints=${endpoint} ${flag}`.trim().split(' ');
    const { stdout } = await runProgram((program) => runCtl('quorate ctl', args, program));
    const shown = rows.filter(([, text]) => stdout.includes(JSON.stringify(text))).map(([key]) => key);
    assert.deepEqual(shown, expected === undefined ? [] : [expected], stdout);
  }
});

test('a stream that reaches no endpoint fails with the text of etcd', async () => {
  const folder = new CertificateFolder();
  const line = `snapshot save ${folder.write('')}.db`;
  const shown = await ctl(`127.0.0.1:${await freePort()}`, line).finally(() => folder.remove());
  assert.match(shown, /^Error: context deadline exceeded\nNothing listens at /m);
});

test('an error that etcd 3.4 or a proxy has not translated gets its advice', () => {
  const code = GrpcStatus.Unknown;
  const wrapped = 'rpc error: code = OutOfRange desc = etcdserver: mvcc: required revision has been compacted';
  assert.equal(describeFailure(new EtcdError(wrapped, { code })).hint, advice.ErrGRPCCompacted);
  const lost = new UnknownOutcomeError('auth: user name is empty', { code });
  assert.equal(describeFailure(lost).hint, advice.ErrGRPCUserEmpty);
  assert.equal(describeFailure(new EtcdError('key "user name is empty" is odd', { code })).hint, undefined);
});

test('the dashboard advises on TLS by the code of an error, not by the name of the host', () => {
  const problem = (code: string, message: string) =>
    connectionProblem(new URL('https://h:1'), Object.assign(new Error(message), { code }));
  assert.doesNotMatch(problem('ENOTFOUND', 'getaddrinfo ENOTFOUND alert.certificate.example'), /TLS/);
  const openSsl = 'write EPROTO 80:error:0A00010B:SSL routines:ssl3_get_record:wrong version number:record.c:354:';
  assert.ok(problem('EPROTO', openSsl).endsWith(`wrong version number. ${advice['dashboard/tls/plain']}`));
});

test('the table of advice names only errors that the API has', () => {
  const symbols = Object.keys(advice).filter((key) => key.startsWith('Err'));
  assert.ok(symbols.length > 0);
  assert.deepEqual(
    symbols.filter((symbol) => !(symbol in errors)),
    [],
  );
});
