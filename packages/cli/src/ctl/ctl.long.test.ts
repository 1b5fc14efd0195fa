import assert from 'node:assert/strict';
import { existsSync, readFileSync, readlinkSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { bundleDir, Child, scratchDir } from '@quorate/harness';
import { startQuorate } from 'quorate';
import { type Outcome, type ProgramOptions, runProgram } from '../command-line/testing/run-program.ts';
import { listenOnLoopback, startInMemory } from '../testing/servers.ts';
import { runCtl } from './main.ts';

let member: Awaited<ReturnType<typeof startQuorate>>;
const directory = scratchDir('ctl');

before(async () => {
  member = await startQuorate({ inMemory: true });
});
after(() => member.stop());

function ctlAt(endpoints: string, args: readonly string[], options?: ProgramOptions): Promise<Outcome> {
  return runProgram((program) => runCtl('etcdctl', [`--endpoints=${endpoints}`, ...args], program), options);
}

function ctl(args: readonly string[], options?: ProgramOptions): Promise<Outcome> {
  return ctlAt(member.clientUrls.join(','), args, options);
}

async function output(args: readonly string[], options?: ProgramOptions): Promise<string> {
  const { code, stdout, stderr } = await ctl(args, options);
  assert.equal(`${code} ${stderr}`, '0 ');
  return stdout;
}

test('a terminal shows escape sequences of values as text, and other outputs get the bytes', async () => {
  await output(['put', 'evil', '\x1b[2J\ttwo\nlines']);
  assert.equal(await output(['get', 'evil'], { isTerminal: true }), 'evil\n\\x1b[2J\ttwo\nlines\n');
  assert.equal(await output(['get', 'evil']), 'evil\n\x1b[2J\ttwo\nlines\n');
});

test('a person at a terminal is told what to do, and a program gets the message of etcd', async () => {
  const run = (isTerminal: boolean) => ctlAt('127.0.0.1:1', ['get', 'a', '--command-timeout=100ms'], { isTerminal });
  const [person, script] = [await run(true), await run(false)];
  assert.equal(person.code, 1);
  assert.match(
    person.stderr,
    /^Error: context deadline exceeded\nNothing listens at 127\.0\.0\.1:1\. .*--endpoints\.\n$/,
  );
  assert.match(script.stderr, /^\{"level":"warn".*\}\nError: context deadline exceeded\n$/);
});

test('variables replace flags, but not both may be set', async () => {
  await output(['put', 'variable', '1']);
  const env = { ETCDCTL_WRITE_OUT: 'json', ETCDCTL_COMMAND_TIMEOUT: 'nonsense' };
  assert.match(await output(['get', 'variable'], { env }), /"key":"dmFyaWFibGU="/);
  const { code, stderr } = await ctl(['get', 'variable', '-w', 'simple'], { env });
  assert.equal(code, 1);
  assert.match(stderr, /"conflicting environment variable is shadowed.*"ETCDCTL_WRITE_OUT"/);
});

test('a transaction is read from the input', async () => {
  await output(['put', 'txn', '1']);
  const input = 'value("txn") = "1"\n\nput txn "a \\x41"\nget txn\n\ndel txn\n\n';
  assert.equal(await output(['txn'], { input }), 'SUCCESS\n\nOK\n\ntxn\na A\n');
  assert.equal(await output(['txn'], { input }), 'FAILURE\n\n1\n');
});

test('a transaction writes bytes that are not UTF-8, escaped or not', async () => {
  await output(['txn'], { input: Buffer.from('\nput "raw/\\xff" \xe4\xc3\xa4\n\n\n', 'latin1') });
  await output(['put', 'raw/a', '💀']);
  assert.equal(
    await output(['export', 'raw/']),
    '{"key":"raw/a","value":"💀"}\n{"keyBase64":"cmF3L/8=","valueBase64":"5MOk"}\n',
  );
});

test('exported keys are the same after the import, whatever their bytes are', async () => {
  await output(['put', 'export/text', 'süß "quoted"\r\n']);
  await output(['txn'], { input: '\nput "export/\\xfe" "\\xff"\n\n\n' });
  const lease = /lease (\w+) /.exec(await output(['lease', 'grant', '100']))?.[1] ?? '';
  await output(['put', 'export/lease', 'v', `--lease=${lease}`]);
  for (const format of ['json', 'yaml']) {
    const file = join(directory, `keys.${format}`);
    await ctl(['export', 'export/', '-o', file]);
    // The import grants a new lease.
    const exported = async () =>
      (await output(['export', 'export/', '--format', format])).replace(/\blease"?: ?"?\w+"?/, '');
    const before = await exported();
    await output(['del', 'export/', '--prefix']);
    const [dryRun, written] = [await ctl(['import', file, '--dry-run']), await ctl(['import', file])];
    assert.equal(dryRun.stdout, 'created: 3, changed: 0, unchanged: 0 (nothing was written)\n');
    assert.deepEqual(written, { code: 0, stdout: 'created: 3, changed: 0, unchanged: 0\n', stderr: dryRun.stderr });
    assert.match(written.stderr, /^Warning: .*--original-leases.*\n$/);
    assert.equal(await exported(), before);
  }
  assert.match(await output(['lease', 'list']), /^found 3 leases\n/);
});

const files: readonly (readonly [string, string | Uint8Array])[] = [
  [
    'JSON Lines with Windows line ends and a mark',
    '\uFEFF{"key":"file/a","value":"1"}\r\n\r\n{"key":"file/b","value":"2"}\r\n',
  ],
  ['JSON Lines in UTF-16', Buffer.from('\uFEFF{"key":"file/a","value":"1"}\n{"key":"file/b","value":"2"}', 'utf16le')],
  ['JSON Lines with carriage returns', '{"key":"file/a","value":"1"}\r{"key":"file/b","value":"2"}\r'],
  ['YAML with carriage returns', '- key: file/a\r  value: "1"\r- key: file/b\r  value: "2"\r'],
  ['a JSON list', ' [ {"key":"file/a","value":"1"},\n {"value":"2","key":"file/b"} ]'],
  ['a YAML list', '# two keys\n- key: file/a\n  value: "1"\n- {key: file/b, valueBase64: Mg==}\n'],
];

for (const [name, input] of files) {
  test(`import reads ${name}`, async () => {
    await output(['del', 'file/', '--prefix']);
    assert.equal(await output(['import'], { input }), 'created: 2, changed: 0, unchanged: 0\n');
    assert.equal(await output(['get', 'file/', '--prefix']), 'file/a\n1\nfile/b\n2\n');
  });
}

const wrongFiles: readonly (readonly [string, string])[] = [
  [
    '{"key":"a","value":"1"}\n{"key":"a","valeu":"1"}',
    'line 2: "valeu" is none of key, keyBase64, value, valueBase64, lease, ttl, origin',
  ],
  ['{"key":"","value":"1"}', 'line 1: the key is empty'],
  ['{"key":"a"}', 'line 1: it needs either value or valueBase64'],
  ['- key: a\n  value:', 'line 2: the value is missing; put it in quotes, or write "" for an empty one'],
  ['{"key":"a","value":{"b":1}}', 'line 1: the value must be text; put it in quotes'],
  ['nothing', 'line 1: the file must contain a list or an object in JSON or YAML, or lines NAME=VALUE'],
];

for (const [input, problem] of wrongFiles) {
  test(`import says where the mistake is: ${problem}`, async () => {
    assert.deepEqual(await ctl(['import'], { input }), { code: 3, stdout: '', stderr: `Error: ${problem}\n` });
  });
}

const manyKeys = (prefix: string, count: number, value: string): string =>
  Array.from({ length: count }, (_, i) => `${JSON.stringify({ key: `${prefix}${10_000 + i}`, value })}\n`).join('');

test('import reads a long file to its end, and ls lists all of its keys', async () => {
  const input = manyKeys('long/', 3_000, 'süß €'.repeat(10));
  assert.equal(await output(['import'], { input }), 'created: 3000, changed: 0, unchanged: 0\n');
  assert.equal(await output(['export', 'long/']), input);
  for (const name of ['long.jsonl', 'long.yaml']) {
    const file = join(directory, name);
    await ctl(['export', 'long/', '-o', file]);
    assert.equal(await output(['import', file]), 'created: 0, changed: 0, unchanged: 3000\n');
  }
  assert.equal((await output(['ls', 'long/'])).split('\n').length, 3_001);
  assert.equal(await output(['ls', 'lon', '--depth=1']), 'g/  3000 keys\n');
});

test('import tells how many keys it has written before a mistake, and names a missing file', async () => {
  const { stderr } = await ctl(['import'], { input: `${manyKeys('half/', 200, '')}{}` });
  assert.match(stderr, /^128 keys were written before the error\nError: line 201: /);
  assert.match((await ctl(['import', join(directory, 'missing')])).stderr, /^Error: ENOENT.*missing/);
});

test('copy keeps to the limits of the destination', async (t) => {
  const strict = await startInMemory(t, { flags: { 'max-txn-ops': 100, 'max-request-bytes': 30_000 } });
  await output(['import'], { input: manyKeys('limits/', 150, 'x'.repeat(7_000)) });
  const destination = `--dest-endpoints=${strict.clientUrls[0]}`;
  assert.equal(await output(['copy', 'limits/', destination]), 'created: 150, changed: 0, unchanged: 0\n');
  assert.equal(await output(['diff', 'limits/', destination]), '');
});

test('an export that fails leaves the earlier file', async () => {
  const file = join(directory, 'earlier.jsonl');
  writeFileSync(file, 'earlier');
  assert.equal((await ctl(['export', '--rev=99999999', '-o', file])).code, 1);
  assert.deepEqual([readFileSync(file, 'utf8'), existsSync(`${file}.part`)], ['earlier', false]);
  assert.match((await ctl(['export', '-o', join(directory, 'no/folder')])).stderr, /^Error: ENOENT/);
});

test('an export to a link replaces its target, and only when it is complete', async () => {
  const [file, link] = [join(directory, 'target.jsonl'), join(directory, 'latest.jsonl')];
  writeFileSync(file, 'earlier');
  symlinkSync(file, link);
  assert.equal((await ctl(['export', '--rev=99999999', '-o', link])).code, 1);
  assert.equal(readFileSync(file, 'utf8'), 'earlier');
  await output(['put', 'linked', '1']);
  await ctl(['export', 'linked', '-o', link]);
  assert.deepEqual([readFileSync(file, 'utf8'), readlinkSync(link)], ['{"key":"linked","value":"1"}\n', file]);
});

test('make-mirror signs in with a password file, and shows its progress', async (t) => {
  const other = await startInMemory(t);
  const destination = other.clientUrls[0] ?? '';
  for (const line of ['user add root:secret', 'user grant-role root root', 'auth enable'])
    assert.equal((await ctlAt(destination, line.split(' '))).code, 0);
  const file = join(directory, 'destination-password');
  writeFileSync(file, 'secret\n');
  await output(['import'], { input: manyKeys('mirrored/', 3, 'v') });
  const args = ['make-mirror', destination, '--prefix=mirrored/', '--dest-user=root', `--dest-password-file=${file}`];
  let ending: Promise<string> | undefined;
  // Only an error ends the command.
  const end = () =>
    ctlAt(destination, ['--user=root:secret', 'user', 'passwd', 'root', '--interactive=false'], {
      input: 'other\n',
    }).then(() => output(['put', 'mirrored/last', '']));
  const onOutput = (text: string): void => {
    if (text.includes('mirror: 3 keys')) ending ??= end();
  };
  const { stderr } = await ctl(args, { isTerminal: true, onOutput });
  await ending;
  assert.match(stderr, /mirror: 3 keys, \d+ keys\/s.*authentication failed/s);
});

test('top counts a separator at the start as part of the prefix', async () => {
  let printed: Outcome | undefined;
  void ctl(['top', '--seconds=1', '--separator=/']).then((outcome) => {
    printed = outcome;
  });
  while (printed === undefined) await output(['put', '/registry/pods/a', '']);
  assert.match(printed.stdout, /^changes\/s {2}prefix\n +[\d.]+ {2}\/registry\/\n$/);
});

test('a person sees sizes, rates and a verdict, unless a format is chosen', async () => {
  const isTerminal = true;
  for (const command of [['defrag'], ['endpoint', 'hashkv']]) {
    assert.match((await ctl(command, { isTerminal })).stderr, /, [\d.]+ \w?B: [\d.]+ \w?B\/s\n$/);
  }
  assert.match(await output(['endpoint', 'status'], { isTerminal }), / runs Quorate \d.*Nothing needs attention/s);
  assert.match(await output(['endpoint', 'status', '-w', 'table'], { isTerminal }), /┘\n$/);
  const { stdout } = await ctl(['endpoint', 'status', '--endpoints=127.0.0.1:1', '--command-timeout=1s'], {
    isTerminal,
  });
  assert.match(stdout, /127.0.0.1:1 has sent no status[^\n]*\n$/);
});

test('copy and diff work between prefixes and revisions', async () => {
  await output(['put', 'left/a', '1']);
  await output(['put', 'left/b', '2']);
  assert.equal(await output(['copy', 'left/', 'right/']), 'created: 2, changed: 0, unchanged: 0\n');
  assert.equal(await output(['diff', 'left/', 'right/']), '');
  const revision = /"revision":(\d+)/.exec(await output(['put', 'left/b', '3', '-w', 'json']))?.[1] ?? '';
  await output(['del', 'left/a']);
  const changed = await ctl(['diff', 'left/', 'right/']);
  assert.deepEqual(changed, { code: 1, stdout: '+ "a" "1"\n- "b" "3"\n+ "b" "2"\n', stderr: '' });
  assert.equal((await ctl(['diff', 'left/', `--rev=${revision}`])).stdout, '- "a" "1"\n');
});

test('ls shows folders with their counts', async () => {
  for (const key of ['tree/a/1', 'tree/a/2', 'tree/b', 'tree/c/d/e']) await output(['put', key, '']);
  assert.equal(await output(['ls', 'tree/', '--depth=1']), 'a/  2 keys\nb\nc/  1 key\n');
  assert.equal(await output(['ls', 'tree/']), 'a/  2 keys\n  1\n  2\nb\nc/  1 key\n  d/  1 key\n');
});

test('history shows deletions, and tells what is compacted', async () => {
  await output(['put', 'past', 'one']);
  await output(['put', 'past', 'two']);
  const revision = Number(/"revision":(\d+)/.exec(await output(['del', 'past', '-w', 'json']))?.[1]);
  await output(['put', 'past', 'three']);
  const whole = await output(['history', 'past']);
  assert.equal(
    whole,
    [
      `revision ${revision - 2}: version 1, "one"`,
      `revision ${revision - 1}: version 2, "two"`,
      `revision ${revision}: deleted`,
      `revision ${revision + 1}: version 1, "three"\n`,
    ].join('\n'),
  );
  await output(['compaction', String(revision)]);
  const rest = await ctl(['history', 'past']);
  assert.equal(rest.stderr, `Revisions before ${revision} are compacted.\n`);
  assert.equal(rest.stdout, whole.split('\n').slice(2).join('\n'));
  await output(['put', 'later', '']);
  await output(['compaction', String(revision + 2)]);
  assert.equal((await ctl(['history', 'past'])).stdout, `revision ${revision + 1}: version 1, "three"\n`);
  await output(['del', 'past']);
  assert.match((await ctl(['history', 'past'])).stdout, /"three"\nrevision \d+: deleted\n$/);
  assert.equal((await ctl(['history', 'never'])).code, 1);
});

for (const key of ['existing', 'missing']) {
  test(`history fails if the cluster falls silent, with the key ${key}`, { timeout: 30_000 }, async (t) => {
    await output(['put', 'existing', '']);
    // The first request with the key reads it, and the second one is the watch.
    let requests = 0;
    const proxy = createServer((socket) => {
      const server = connect(Number(new URL(member.clientUrls[0] ?? '').port), '127.0.0.1');
      server.pipe(socket);
      for (const event of ['close', 'error']) socket.on(event, () => server.destroy());
      socket.on('data', (chunk) => {
        if (chunk.includes(key)) requests++;
        if (requests < 2) server.write(chunk);
      });
    });
    const port = await listenOnLoopback(t, proxy);
    const outcome = await ctlAt(`127.0.0.1:${port}`, ['history', key, '--command-timeout=1s']);
    assert.deepEqual(outcome, { code: 1, stdout: '', stderr: 'Error: context deadline exceeded\n' });
  });
}

test('a snapshot has its name only when it is complete', async () => {
  const file = join(directory, 'backup.db');
  const { code, stdout } = await ctl(['snapshot', 'save', file]);
  assert.deepEqual([code, stdout], [0, `Snapshot saved at ${file}\nServer version 3.7.0\n`]);
  assert.equal(statSync(file).mode & 0o777, 0o600);
  assert.equal(readFileSync(file).length % 512, 32);
});

test('a new password is the first word of the next line, which may be empty', async () => {
  for (const [input, password] of [
    ['\n', ''],
    ['first second\nthird\n', 'first'],
  ] as const) {
    const { code, stdout } = await ctl(['user', 'add', `line${password}`, '--interactive=false'], { input });
    assert.deepEqual([code, stdout], [0, `User line${password} created\n`]);
  }
});

test('a password comes from a file or a question, and is not part of the command line', async () => {
  const file = join(directory, 'password');
  writeFileSync(file, 'secret\r\n');
  await output(['user', 'add', 'root', '--new-password-file', file]);
  await output(['role', 'add', 'root']);
  await output(['user', 'grant-role', 'root', 'root']);
  await output(['auth', 'enable']);
  const known = ['--user=root', '--password-file', file];
  assert.equal(await output([...known, 'put', 'safe', '1']), 'OK\n');
  assert.equal(await output(['--user=root', 'get', 'safe'], { input: 'secret\n' }), 'Password: \nsafe\n1\n');
  assert.equal((await ctl(['--user=root:wrong', 'get', 'safe'])).code, 2);
  writeFileSync(file, '\uFEFFsecret\r\n', 'utf16le');
  await output([...known, 'auth', 'disable']);
});

test('a person is told which permission is missing', async () => {
  for (const line of ['user add ann:a', 'role add web', 'user grant-role ann web', 'auth enable'])
    await output(line.split(' '));
  const hint = async (...args: string[]) => (await ctl(['--user=ann:a', ...args], { isTerminal: true })).stderr;
  assert.match(await hint('get', 'app/', '--prefix'), /\(web\).*: role grant-permission web read app\/ --prefix\n$/);
  assert.match(await hint('put', 'a;b', '1'), /: role grant-permission web readwrite 'a;b'\n$/);
  assert.match(await hint('user', 'list'), /: user grant-role ann root\n$/);
  await output(['--user=root:secret', 'auth', 'disable']);
});

test('role revoke-permission prints the end of the range as text', async () => {
  for (const line of ['role add ops', 'role grant-permission ops read app/ --prefix']) await output(line.split(' '));
  const text = await output(['role', 'revoke-permission', 'ops', 'app/', '--prefix']);
  assert.equal(text, 'Permission of range [app/, app0) is revoked from role ops\n');
});

test('lease keep-alive renews a lease of 90 days once, also with a timeout of 90 days', async (t) => {
  const keepAlive = async (ttlSeconds: number) => {
    const id = /lease (\w+) /.exec(await output(['lease', 'grant', `${ttlSeconds}`]))?.[1] ?? '';
    const main = join(bundleDir, 'main.js');
    const flags = [`--endpoints=${member.clientUrls}`, '--command-timeout=2160h'];
    const child = new Child(process.execPath, [main, 'ctl', ...flags, 'lease', 'keep-alive', id]);
    t.after(() => child.stop());
    await child.waitForLog(/keepalived/);
    return child;
  };
  const long = await keepAlive(90 * 24 * 3600);
  // An overflowing timer runs each millisecond, so it would run many times while another process starts.
  await keepAlive(60);
  assert.match(long.log, /^lease \w+ keepalived with TTL\(7776000\)\n$/);
});
