import assert from 'node:assert/strict';
import { test } from 'node:test';
import { settingsFromFile } from './config-file.ts';
import { deprecationWarnings, raiseRaftTimeouts } from './deprecated.ts';
import { addEnvironment, type Environment } from './environment.ts';
import { ignoredSettings } from './ignored-settings.ts';
import { parseArguments } from './parse.ts';

function ignored(args: string[], environment: Environment = {}, file?: object): string[] {
  const given = parseArguments(args);
  if (file !== undefined) return ignoredSettings(given, environment, settingsFromFile(file));
  addEnvironment(given, environment);
  return ignoredSettings(given, environment, given);
}

test('a setting without an effect is named as the user has written it', () => {
  assert.deepEqual(ignored(['--name=a', '--metrics=extensive', '--log-level=warning'], { ETCD_DATA_DIR: '/d' }), []);
  assert.deepEqual(ignored(['--metrics=all', '--force', '--config=x'], { ETCD_DISCOVERY_FALLBACK: 'exit' }), [
    'ETCD_DISCOVERY_FALLBACK has no effect. Remove it.',
    '--metrics=all has no effect. Use basic or extensive.',
    '--config has no effect. Did you mean --config-file?',
    '--force has no effect. Remove it.',
  ]);
  assert.deepEqual(ignored([], {}, { 'backend-bbolt-freelist-type': 'map' }), [
    'backend-bbolt-freelist-type has no effect. Remove it.',
  ]);
});

test('the flags and variables that a configuration file overrides are named', () => {
  const beside = (args: string[], environment: Environment = {}) => ignored(args, environment, { name: 'a' }).join();
  const text = 'no effect beside a configuration file.';
  assert.equal(beside(['--config-file=f', '--name=a', '--version=false'], { ETCD_DATA_DIR: '' }), '');
  assert.equal(beside(['--name=b']), `--name has ${text} Move this setting into the file.`);
  const both = beside(['--name=b'], { ETCD_DATA_DIR: '/d' });
  assert.equal(both, `--name and ETCD_DATA_DIR have ${text} Move these settings into the file.`);
  for (const found of [beside(['--name=b', '--force-new-cluster']), beside([], { ETCD_FORCE_NEW_CLUSTER: 'true' })])
    assert.match(found, /file\. To continue from this member, run "quorate recover"\.$/);
});

test('a deprecated flag gets a warning only if it is set', () => {
  const warned = (...args: string[]) =>
    deprecationWarnings(parseArguments(args)).map(({ message }) => message.split(' ')[0]);
  assert.deepEqual(
    [warned(), warned('--max-snapshots=5', '--v2-deprecation=gone')],
    [[], ['--max-snapshots', '--v2-deprecation']],
  );
});

test('a timeout of peer connections below five seconds is raised with a note', () => {
  const settings = parseArguments(['--raft-read-timeout=4999ms', '--raft-write-timeout=5000ms']);
  raiseRaftTimeouts(settings);
  assert.deepEqual([...settings.values.values()], ['5s', '5000ms']);
  assert.deepEqual(settings.notes, [{ level: 'info', message: 'raft-read-timeout increased to minimum value: 5s' }]);
});
