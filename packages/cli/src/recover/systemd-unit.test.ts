import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { scratchDir } from '@quorate/harness';
import { readEnvironmentFile, readUnit } from './systemd-unit.ts';

test('the unit in deploy gives the name, the data directory and the autopilot', () => {
  const { args, env } = readUnit(fileURLToPath(new URL('../../../../deploy/quorate.service', import.meta.url)));
  assert.deepEqual(
    [args, env.ETCD_NAME, env.ETCD_DATA_DIR, env.ETCD_AUTOPILOT],
    [[], hostname(), '/var/lib/quorate', 'true'],
  );
});

test('an environment file may have quotes, comments, continued lines, and the encodings of Windows', () => {
  const path = join(scratchDir('unit'), 'default');
  const text = `# A=0\n; B=0\nA=plain # text  \n B = "two \\"words\\""\nC='a\\b'\nD=one,\\\ntwo\nE="one,\\\ntwo"\nexport F=1\nG=\n`;
  const expected = { A: 'plain # text', B: 'two "words"', C: 'a\\b', D: 'one,two', E: 'one,two', G: '' };
  const windows = `\uFEFF${text.replaceAll('\n', '\r\n')}`;
  for (const bytes of [Buffer.from(text), Buffer.from(windows), Buffer.from(windows, 'utf16le')]) {
    writeFileSync(path, bytes);
    assert.deepEqual(readEnvironmentFile(path), expected);
    assert.deepEqual(readEnvironmentFile(path, { isForShell: true }), { ...expected, F: '1' });
  }
});

function unitWith(...lines: readonly string[]) {
  const path = join(scratchDir('unit'), 'store.service');
  writeFileSync(path, ['[Service]', 'Environment=DIR=/var/etcd', ...lines].join('\n'));
  return readUnit(path);
}

test('a command may go through a shell or a launcher, but not through anything that hides the settings', () => {
  const variable = ['$', '{DIR}'].join('');
  for (const command of [
    `/bin/bash -c "GOMAXPROCS=$(nproc) ETCD_NAME=a /usr/bin/etcd --data-dir=\\"${variable}\\""`,
    "/bin/sh -c 'ETCD_NAME=a exec quorate --data-dir=$DIR'",
    `-/usr/bin/ionice -c2 -n 0 /usr/bin/env ETCD_NAME=a quorate --data-dir=${variable}`,
  ]) {
    const { args, env } = unitWith(`ExecStart=${command}`);
    assert.deepEqual([args, env.ETCD_NAME], [['--data-dir=/var/etcd'], 'a'], command);
  }
  for (const command of [
    '/bin/bash -c "quorate --name=$(hostname)"',
    '/bin/bash -c "ETCD_NAME=`hostname` quorate"',
    '/bin/bash -c ". /etc/default/etcd; quorate"',
    '/usr/bin/docker run -v /srv:/data quay.io/coreos/etcd --data-dir=/data',
    '/opt/start.sh --data-dir /var/lib/etcd',
    ['quorate --data-dir=$', '{HOME}/data'].join(''),
  ])
    assert.throws(() => unitWith(`ExecStart=${command}`), /give the member's flags instead/, command);
});

test('a command may use the directories that systemd creates', () => {
  const command = ['ExecStart=quorate --data-dir=$', '{STATE_DIRECTORY}/data $OPTIONS'].join('');
  assert.deepEqual(unitWith('StateDirectory=etcd', command).args, ['--data-dir=/var/lib/etcd/data']);
});

test('the name of an environment file may have wildcards', () => {
  const folder = scratchDir('unit');
  for (const name of ['1.conf', '2.conf', '3xconf']) writeFileSync(join(folder, name), `ETCD_NAME=${name}`);
  const files = [`EnvironmentFile=-${folder}/*.conf`, 'EnvironmentFile=-/missing/*'];
  const { env, user } = unitWith(...files, 'User=etcd', 'ExecStart=quorate');
  assert.deepEqual([env.ETCD_NAME, user], ['2.conf', 'etcd']);
});

test('a drop-in replaces the command, whose variables come from the environment file', () => {
  const folder = scratchDir('unit');
  const path = join(folder, 'store.service');
  mkdirSync(`${path}.d`);
  writeFileSync(join(folder, 'store'), 'ARGS="--name a --autopilot"\nDIR=/from file\n');
  writeFileSync(
    path,
    `[Unit]\nEnvironment=IGNORED=1\n[Service]\nEnvironment=DIR=/unit "ETCD_NAME=%p"\nEnvironmentFile=-${folder}/%p\n` +
      'EnvironmentFile=-/missing\nExecStart=/usr/bin/etcd --old\n[Install]\nWantedBy=multi-user.target\n',
  );
  const command = `ExecStart=/usr/bin/node --max-old-space-size=99 /opt/main.js $ARGS \\\n  --data-dir=\${DIR}`;
  writeFileSync(join(`${path}.d`, 'override.conf'), `[Service]\nExecStart=\n${command}\nWorkingDirectory=/srv\n`);
  const { args, env, workingDirectory } = readUnit(path);
  assert.deepEqual(args, ['--name', 'a', '--autopilot', '--data-dir=/from file']);
  assert.deepEqual([env.ETCD_NAME, env.IGNORED, workingDirectory], ['store', undefined, '/srv']);
  writeFileSync(join(`${path}.d`, 'override.conf'), '[Service]\nExecStart=\nExecStart=/opt/start.sh\n');
  assert.throws(() => readUnit(path), /give the member's flags instead/);
});
