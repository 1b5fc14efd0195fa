import assert from 'node:assert/strict';
import { test } from 'node:test';
import { settingsFromFile } from './config-file.ts';
import { addEnvironment } from './environment.ts';
import { emptySettings, parseArguments, UsageError } from './parse.ts';

/** Returns a function for the flag, for the variable and for the file. */
function readersOf(name: string, value: string | number) {
  const fromVariable = () => {
    const settings = emptySettings();
    addEnvironment(settings, { [`ETCD_${name.toUpperCase().replaceAll('-', '_')}`]: String(value) });
    return settings;
  };
  return [
    () => parseArguments([`--${name}=${value}`]),
    fromVariable,
    () => settingsFromFile({ [name]: value }),
  ] as const;
}

test('a value means the same in a flag, a variable and a file', () => {
  for (const [name, value, expected] of [
    ['quota-backend-bytes', '8GiB', '8589934592'],
    ['quota-backend-bytes', '8Gi', '8589934592'],
    ['quota-backend-bytes', '8.589934592e+09', '8589934592'],
    ['quota-backend-bytes', '010', '8'],
    ['quota-backend-bytes', '0x1b', '27'],
    ['max-request-bytes', ' 1.5 MB ', '1500000'],
    ['election-timeout', '1.5s', '1500'],
    ['auth-token-ttl', '5m', '300'],
    ['shutdown-delay', '5s ', '5s'],
    ['pre-vote', 'Off', 'false'],
    ['pre-vote', 'yes', 'true'],
    ['pre-vote', 'T', 'true'],
    ['pre-vote', 0, 'false'],
    ['log-outputs', 'stderr,a.log', 'stderr,a.log'],
    ['name', 'yes', 'yes'],
  ] as const) {
    for (const read of readersOf(name, value)) assert.equal(read().values.get(name), expected, `${name}=${value}`);
  }
});

test('an invalid value is rejected in a flag, a variable and a file', () => {
  for (const [name, value] of [
    ['quota-backend-bytes', '1,5GB'],
    ['quota-backend-bytes', '99999999999TiB'],
    ['snapshot-count', '10k'],
    ['snapshot-count', '10.000'],
    ['snapshot-count', '1e999'],
    ['auth-token-ttl', '1500ms'],
    ['election-timeout', '-1s'],
    ['pre-vote', 'constructor'],
  ] as const) {
    for (const read of readersOf(name, value)) assert.throws(read, UsageError, `${name}=${value}`);
  }
});

test('only a file accepts a duration in nanoseconds without a unit', () => {
  const [flag, variable, file] = readersOf('shutdown-delay', 5);
  for (const read of [flag, variable]) assert.throws(read, UsageError);
  assert.equal(file().values.get('shutdown-delay'), '5ns');
});

test('a variable of an older etcd has no effect with a value that no etcd accepts', () => {
  const sizeWith = (value: string) => readersOf('enable-v2', value)[1]().values.size;
  assert.deepEqual([sizeWith('yes'), sizeWith('true')], [0, 1]);
});
