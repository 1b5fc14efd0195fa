import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { programOnPath, skipWithout } from '@quorate/harness';
import { parse } from 'yaml';

const deploy = fileURLToPath(new URL('../deploy', import.meta.url));
const folder = mkdtempSync(join(tmpdir(), 'quorate deploy '));
after(() => rmSync(folder, { recursive: true }));

test('a flag replaces each variable of the image, and no other', {
  skip: process.platform === 'win32' && 'this test does not run on Windows',
}, () => {
  const entrypoint = join(folder, 'entrypoint.sh');
  cpSync(join(deploy, 'entrypoint.sh'), entrypoint);
  mkdirSync(join(folder, 'dist', 'bin'), { recursive: true });
  writeFileSync(join(folder, 'dist', 'bin', 'quorate'), '#!/bin/sh\nenv\n', { mode: 0o755 });
  const names =
    readFileSync(join(deploy, 'Dockerfile'), 'utf8')
      .match(/(?<=^ENV )\w+/gm)
      ?.sort() ?? assert.fail();
  const env = { PATH: process.env.PATH, ...Object.fromEntries(names.map((name) => [name, 'x'])) };
  for (const name of names) {
    const flag = name.replace('ETCD', '').replaceAll('_', '-').toLowerCase();
    for (const args of [[`-${flag}=y`], [flag, 'y']]) {
      const { stdout } = spawnSync(entrypoint, args, { env, encoding: 'utf8' });
      assert.deepEqual(
        stdout.match(/^ETCD_\w+/gm)?.sort(),
        names.filter((other) => other !== name),
      );
    }
  }
});

test('one service of the compose file builds the image', () => {
  const { services } = parse(readFileSync(join(deploy, 'compose.yaml'), 'utf8'), { merge: true });
  assert.equal(Object.values<{ build?: unknown }>(services).filter(({ build }) => build).length, 1);
});

test('a renewal of the certificate keeps an authority from OpenSSL, and has the full names', {
  skip: skipWithout(programOnPath('openssl')),
}, () => {
  const make = () => spawnSync('sh', [join(deploy, 'kubernetes', 'make-certificates.sh'), folder]).status;
  const read = (name: string) => new X509Certificate(readFileSync(join(folder, name)));
  const words = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=old -keyout ca.key -out ca.crt';
  assert.equal(spawnSync('openssl', words.split(' '), { cwd: folder }).status, 0);
  assert.equal(make(), 0);
  const [authority, first] = [read('ca.crt'), read('tls.crt')];
  assert.equal(make(), 0);
  assert.notEqual(read('tls.crt').fingerprint, first.fingerprint);
  assert.ok(read('tls.crt').verify(authority.publicKey));
  assert.deepEqual([first.issuer, first.subject, first.checkIP('::1')], ['CN=old', 'CN=quorate', '::1']);
  for (const host of ['quorate', 'quorate-0.quorate-members'])
    for (const domain of ['.default.svc', '.default.svc.cluster.local']) assert.ok(first.checkHost(host + domain));
  rmSync(join(folder, 'ca.key'));
  assert.equal(make(), 1);
  assert.equal(read('ca.crt').fingerprint, authority.fingerprint);
});

test('the unit that checks the settings has the user, the variables and the access of the unit of the member', () => {
  const onlyForServing = /^(Type|ExecStart|SyslogIdentifier|NotifyAccess|Restart\w*|Timeout\w*|Limit\w*|Nice|CPU\w*)=/;
  const settingsOf = (unit: string) =>
    /\[Service]\n([^[]*)/
      .exec(readFileSync(join(deploy, unit), 'utf8'))?.[1]
      ?.split('\n')
      .filter((line) => /^\w+=/.test(line) && !onlyForServing.test(line));
  assert.deepEqual(settingsOf('quorate-check.service'), settingsOf('quorate.service') ?? assert.fail());
});

test('the workflow does not use setup-python, whose builds do not run in its Debian container', () => {
  const { jobs } = parse(readFileSync(join(deploy, '../.github/workflows/stage.yml'), 'utf8'));
  assert.doesNotMatch(JSON.stringify(jobs), /actions\/setup-python/);
});
