import assert from 'node:assert/strict';
import { test } from 'node:test';
import { settingsFromFile } from './config-file.ts';
import { addEnvironment, type Environment } from './environment.ts';
import { fileKeyHint, flagHint, nearestName } from './name-hints.ts';
import { type ExtraArgumentError, parseArguments } from './parse.ts';
import { shownArguments, shownVariable } from './secrets.ts';
import { usageErrorOf } from './testing/usage-error.ts';

const errorOf = (...args: string[]) => usageErrorOf(() => parseArguments(args));

test('a wrong command line has the message, the exit code and the report of etcd', () => {
  for (const [args, message, exitCode, format] of [
    [['-h'], '', 0, 'help'],
    [['--help'], '', 0, 'help'],
    [['---name=a'], 'bad flag syntax: ---name=a', 2, 'usage'],
    [['--=a'], 'bad flag syntax: --=a', 2, 'usage'],
    [['--pre-vote', '--name'], 'flag needs an argument: -name', 2, 'usage'],
    [['--pre-vote=maybe'], 'invalid boolean value "maybe" for -pre-vote: parse error', 2, 'usage'],
    [['--scrub-interval=5'], 'invalid value "5" for flag -scrub-interval: parse error', 2, 'usage'],
    [['--', '--name=a'], '"--name=a" is not a valid flag', 1, 'verify'],
    [['-'], '"-" is not a valid flag', 1, 'verify'],
  ] as const) {
    const error = errorOf(...args);
    assert.deepEqual([error.message, error.data?.exitCode, error.format], [message, exitCode, format], args.join(' '));
  }
  assert.match(errorOf('--max-concurrent-streams=x').message, /ParseUint: parsing "x": invalid syntax$/);
  assert.equal((errorOf('--name', 'a', '--force', 'false') as ExtraArgumentError).position, 3);
  assert.deepEqual([...parseArguments(['--name=a', '--name', 'b', '--']).values], [['name', 'b']]);
});

test('an invalid value comes with a description of the valid ones', () => {
  for (const [argument, advice] of [
    ['--pre-vote=x', 'Use true or false.'],
    ['--max-wals=x', 'Use a whole number, such as 5.'],
    ['--proxy-read-timeout=x', 'Use a whole number, such as 0.'],
    ['--max-request-bytes=x', 'Use a whole number of bytes, or a size such as 8GiB.'],
    ['--initial-cluster-state=x', 'Use new or existing.'],
    ['--listen-peer-urls=x', 'such as http://localhost:2380.'],
    ['--join=x', 'such as http://10.0.0.1:2380.'],
    ['--feature-gates=x', 'with a name from "quorate help feature-gates".'],
    ['--name', 'Add the value that "quorate help --name" describes.'],
  ] as const) {
    assert.ok(errorOf(argument).explanation.advice?.endsWith(advice), argument);
  }
});

test('a value of the wrong type in a file comes with a description of the right type', () => {
  for (const [key, value, hint, found] of [
    ['pre-vote', [], 'true or false', 'array'],
    ['name', {}, 'a text', 'object'],
    ['listen-peer-urls', [], 'one text with commas between the URLs', 'array'],
    ['host-whitelist', [], 'a text', 'array'],
    ['log-outputs', true, 'a list, [a, b]', 'bool'],
    ['write-limits', [{ name: ['a'], keys: 1 }], 'a list of texts, or of maps with one value for each field', 'object'],
    ['max-learners', true, 'a whole number', 'bool'],
    ['max-wals', '-1', 'a whole number that is not negative', 'string'],
    ['max-concurrent-streams', 2 ** 32, 'a whole number that is not negative', 'number 4294967296'],
    ['max-concurrent-streams', '4294967296', 'a whole number that is not negative', 'number 4294967296'],
    ['socket-options', 'x', 'keys of its own, indented below it', 'string'],
  ] as const) {
    const { data, message } = usageErrorOf(() => settingsFromFile({ [key]: value }));
    assert.deepEqual(
      [data?.fields?.hint, /unmarshal (.*) into/.exec(message)?.[1]],
      [`${key} takes ${hint}`, found],
      `${key}: ${JSON.stringify(value)}`,
    );
  }
  assert.match(usageErrorOf(() => settingsFromFile({ 'log-outputs': [[]] })).message, /array .* of type string$/);
});

test('an invalid value in a file has the exit code and the report of etcd', () => {
  for (const [tree, message, exitCode, format] of [
    [{ cors: 'x' }, /^panic: new UniqueURLs should never fail/, 2, 'plain'],
    [{ 'feature-gates': 'x=true' }, /^unrecognized feature gate: x$/, 1, 'verify'],
  ] as const) {
    const error = usageErrorOf(() => settingsFromFile(tree));
    assert.match(error.message, message);
    assert.deepEqual([error.data?.exitCode, error.format], [exitCode, format]);
  }
});

test('an empty file, an empty group and a comment have no effect, and a key with a dot is unknown', () => {
  for (const tree of [null, undefined, { 'socket-options': null, 'x-anchor': 1 }]) {
    const { values, notes } = settingsFromFile(tree);
    assert.deepEqual([values.size, notes], [0, []]);
  }
  const { values, notes } = settingsFromFile({ 'socket-options.reuse-port': true, zzz: 1, 'max-learners': -1 });
  assert.deepEqual([...values], [['max-learners', '-1']]);
  assert.deepEqual([notes.length, notes[1]?.fields], [2, { key: 'zzz' }]);
});

test('a name of a write limit in a file stays as it is written, and its numbers count by their value', () => {
  const source = { at: (path: readonly string[]) => ({ line: 1, written: path.at(-1) === 'keys' ? '0x10' : '007' }) };
  const { values } = settingsFromFile({ 'write-limits': [{ Name: 'a', prefix: 7, keys: 16 }, 'name=b'] }, source);
  assert.equal(values.get('write-limits'), 'name=a prefix=007 keys=16,name=b');
});

function notesOf(environment: Environment, args: string[] = [], exists?: (path: string) => boolean) {
  const settings = parseArguments(args);
  addEnvironment(settings, environment, exists);
  return settings.notes.map(({ message, fields }) => `${message.split(' ')[0]} ${Object.values(fields ?? {})}`);
}

test('the variables are read in the order of their names, and ETCD_VERSION only gets one warning', () => {
  assert.deepEqual(notesOf({ ETCD_NAME: 'a', ETCD_VERSION: '3', ETCD_DATA_DIR: '/d' }), [
    'cannot ETCD_VERSION,3',
    'recognized ETCD_DATA_DIR,/d',
    'recognized ETCD_NAME,a',
  ]);
  assert.match(String(notesOf({ ETCD_VERSION: '' })), /^unrecognized ETCD_VERSION=/);
  const { message } = usageErrorOf(() => notesOf({ ETCD_PRE_VOTE: 'x', ETCD_MAX_WALS: 'y' }));
  assert.equal(message, 'invalid value "x" for ETCD_PRE_VOTE: parse error');
  assert.equal(usageErrorOf(() => notesOf({ ETCD_NAME: '' }, ['--name=a'])).format, 'fatal');
});

test('only the name of an existing directory keeps its quotes', () => {
  const environment = { ETCD_DATA_DIR: '"/d"', ETCD_CERT_FILE: '"/d"', ETCD_WAL_DIR: '"/w"' };
  const used = notesOf(environment, [], (path) => path === '"/d"').filter((note) => note.startsWith('recognized'));
  assert.equal(used.join(' ').replaceAll('recognized ETCD_', ''), 'CERT_FILE,/d DATA_DIR,"/d" WAL_DIR,/w');
});

test('the log hides a secret, but shows that it is empty', () => {
  assert.deepEqual([shownVariable('ETCD_TOKEN', 'x'), shownVariable('ETCD_TOKEN', '')], ['***', '']);
  assert.deepEqual(shownArguments(['x', '-discovery-password', 'pw', 'y']), ['x', '-discovery-password', '***', 'y']);
});

test('a hint allows one wrong letter and one more for every five, and takes the first of the nearest names', () => {
  for (const [given, names, expected] of [
    ['name', ['nabe', 'nams'], 'nabe'],
    ['name', ['nabs'], undefined],
    ['name', ['nmae'], 'nmae'],
    ['name', ['eman'], undefined],
    ['names', ['nabss', 'namez'], 'namez'],
    ['names', ['nabss'], 'nabss'],
  ] as const) {
    assert.equal(nearestName(given, names), expected, `${given} ${names}`);
  }
  const flags = ['ca-file', 'DATA_DIR', 'enable-v3', 'test.outputdirs'].map(flagHint);
  assert.deepEqual(flags, ['use --trusted-ca-file instead', 'did you mean --data-dir?', undefined, undefined]);
  assert.equal(fileKeyHint('peer-cert-fil'), 'did you mean cert-file below peer-transport-security?');
});
