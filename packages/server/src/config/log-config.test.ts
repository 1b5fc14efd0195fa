import assert from 'node:assert/strict';
import { test } from 'node:test';
import { settingsFromFile } from './config-file.ts';
import { readLogConfig } from './log-config.ts';
import { parseArguments } from './parse.ts';
import { usageErrorOf } from './testing/usage-error.ts';

const read = (...args: string[]) => readLogConfig(parseArguments(args));
const rotating = (json: string, outputs = 'a.log') => [
  '--enable-log-rotation',
  `--log-outputs=${outputs}`,
  `--log-rotation-config-json=${json}`,
];

test('the log is JSON on the default output, and the outputs of a flag are sorted and count once', () => {
  const standard = { level: 'info', format: 'json', outputs: ['default'] };
  for (const [name, args] of [
    ['no flags', []],
    ['empty flags', ['--log-outputs=', '--log-format=']],
    ['the former logger', ['--logger=capnslog']],
  ] as const)
    assert.deepEqual(read(...args), standard, name);
  assert.deepEqual(read('--log-format=console', '--log-outputs=stdout,a.log,stdout'), {
    level: 'info',
    format: 'console',
    outputs: ['a.log', 'stdout'],
  });
  assert.deepEqual(read('--log-outputs=systemd/journal').outputs, ['systemd/journal']);
  assert.deepEqual(readLogConfig(settingsFromFile({ 'log-outputs': ['stdout', 'a.log'] })).outputs, [
    'stdout',
    'a.log',
  ]);
});

test('the rotation of the log has the defaults of etcd for the fields that its JSON lacks', () => {
  const standard = { sizeMegabytesMax: 100, ageDaysMax: 0, backupsMax: 0, inLocalTime: false, compresses: false };
  for (const json of ['{}', 'null', '{"maxsize":0,"maxage":null,"localtime":false,"compress":false}'])
    assert.deepEqual(read(...rotating(json, 'a.log,stderr')).rotation, standard);
  assert.deepEqual(read(...rotating('{}', 'stdout,stderr')).rotation, standard);
  const all = '{"maxsize":1,"maxage":2,"maxbackups":3,"localtime":true,"compress":true}';
  const expected = { sizeMegabytesMax: 1, ageDaysMax: 2, backupsMax: 3, inLocalTime: true, compresses: true };
  assert.deepEqual(read(...rotating(all)).rotation, expected);
});

test('contradictory settings of the log are rejected with the messages of etcd', () => {
  for (const [args, message] of [
    [['--logger=other'], /^unknown logger option "other"$/],
    [['--log-format=xml'], /^unknown log format: xml/],
    [['--log-outputs=default,stderr'], /^multi logoutput for "default"/],
    [['--log-outputs=systemd/journal,stderr'], /^running with systemd\/journal .*\["stderr" "systemd\/journal"\]/],
    [rotating('{}', 'a.log,b.log'), /requires a single file path/],
    [rotating('{}', 'stderr'), /requires a single file path/],
    [rotating(''), /config: unexpected end of JSON input$/],
    [rotating('{"maxsize":1'), /config: unexpected end of JSON input$/],
    [rotating('{"maxsize":1]'), /^improperly formatted log rotation config: (?!unexpected end)/],
    [rotating('{"maxage":1.5}'), /cannot unmarshal number .*maxage of type int$/],
    [rotating('{"compress":"yes"}'), /cannot unmarshal string .*compress of type bool$/],
  ] as const) {
    assert.match(usageErrorOf(() => read(...args)).message, message, args.join(' '));
  }
});
