import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { scratchDir } from '@quorate/harness';
import { openJournal } from './journal.ts';
import { createLogger } from './json-logger.ts';
import { RotatingFile } from './rotating-file.ts';
import { LogSampler } from './sampler.ts';

test('lines have level, time, caller and message, then the fields, and errors have a stack trace', () => {
  const path = join(scratchDir('log'), 'x.log');
  const logger = createLogger({ level: 'info', format: 'json', outputs: [path] });
  logger.debug('not this');
  logger.info('hello', { id: 0xabn, error: new Error('why') });
  logger.error('bad');
  const [first, second] = readFileSync(path, 'utf8')
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
  assert.deepEqual(Object.keys(first), ['level', 'ts', 'caller', 'msg', 'id', 'error']);
  assert.match(first.ts, /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}(?:Z|[+-]\d{4})$/);
  assert.match(first.caller, /^node\/logger\.test\.ts:\d+$/);
  assert.deepEqual([first.id, first.error], ['ab', 'why']);
  assert.match(second.stacktrace, /logger\.test/);
});

test('the console format has columns, and the fields are JSON with spaces', () => {
  const path = join(scratchDir('log'), 'x.log');
  const logger = createLogger({ level: 'warn', format: 'console', outputs: [path] }, 'here');
  logger.warn('hello', { list: ['a', 'b'], text: 'x,\n{y' });
  logger.warn('bare');
  const [first, second] = readFileSync(path, 'utf8')
    .split('\n')
    .map((line) => line.split('\t').slice(1).join('|'));
  assert.equal(first, 'warn|here|hello|{"list": ["a", "b"], "text": "x,\\n{y"}');
  assert.equal(second, 'warn|here|bare');
});

test('lines with the same text are limited to a hundred per second, and then to every hundredth', () => {
  const sampler = new LogSampler();
  const logged = (nowMs: number, count: number) =>
    Array.from({ length: count }, () => sampler.allows('info', 'x', nowMs)).filter((isAllowed) => isAllowed).length;
  assert.equal(logged(0, 100), 100);
  assert.equal(logged(500, 199), 1);
  assert.equal(logged(999, 1), 1);
  assert.ok(sampler.allows('info', 'other', 999));
  assert.ok(sampler.allows('warn', 'x', 999));
  assert.equal(logged(1_000, 100), 100);
});

test('a full log file is rotated and compressed, and only a limited number of them is kept', async () => {
  const directory = scratchDir('log');
  let now = Date.UTC(2026, 0, 2, 3, 4, 5, 678);
  const limits = { sizeMegabytesMax: 1, ageDaysMax: 0, backupsMax: 2, inLocalTime: false, compresses: true };
  const file = new RotatingFile(join(directory, 'etcd.log'), limits, () => new Date(now));
  const line = (letter: string) => `${letter.repeat(1024 * 1024 - 1)}\n`;
  for (const letter of ['a', 'b', 'c', 'd']) {
    file.write(Buffer.from(line(letter)));
    await file.flush();
    now += 1_000;
  }
  await file.close();
  const names = readdirSync(directory).sort();
  assert.deepEqual(names, ['etcd-2026-01-02T03-04-07.678.log.gz', 'etcd-2026-01-02T03-04-08.678.log.gz', 'etcd.log']);
  assert.equal(gunzipSync(readFileSync(join(directory, names[1] as string))).toString(), line('c'));
  assert.equal(readFileSync(join(directory, 'etcd.log'), 'utf8'), line('d'));
});

test('rotated files that are too old are removed, and other files stay', async () => {
  const directory = scratchDir('log');
  let now = Date.UTC(2026, 0, 1);
  const limits = { sizeMegabytesMax: 1, ageDaysMax: 1, backupsMax: 0, inLocalTime: false, compresses: false };
  const file = new RotatingFile(join(directory, 'e.log'), limits, () => new Date(now));
  const other = new RotatingFile(join(directory, 'e-mail.log'), limits);
  file.write(Buffer.from('x'.repeat(1024 * 1024)));
  file.write(Buffer.from('y'.repeat(1024 * 1024)));
  now += 2 * 24 * 3_600_000;
  file.write(Buffer.from('z'));
  await file.flush();
  assert.deepEqual(readdirSync(directory).sort(), ['e-2026-01-03T00-00-00.000.log', 'e-mail.log', 'e.log']);
  await file.close();
  await other.close();
});

/** Opens a journal whose server is the test. `socket` is the server's end of the connection, which is not read yet. */
async function openTestJournal(t: TestContext) {
  const path = join(scratchDir('log'), 'stdout');
  const server = createServer();
  await once(server.listen(path), 'listening');
  t.after(() => server.close());
  const socket = once(server, 'connection').then(([accepted]) => accepted as Socket);
  return { path, server, socket, journal: openJournal(path) };
}

/** Reads until the text ends with `end`, and closes the socket. */
async function readUntil(socket: Socket, end: string): Promise<string> {
  let received = '';
  for await (const bytes of socket) {
    received += bytes;
    if (received.endsWith(end)) break;
  }
  return received;
}

test('the journal receives the header, and then each line with its priority', async (t) => {
  const { path, socket, journal } = await openTestJournal(t);
  journal.write('{"msg":"first"}\n', 'error');
  journal.write('second\n', 'debug');
  await journal.flush();
  const received = await readUntil(await socket, 'second\n');
  assert.equal(received, 'quorate\n\n6\n1\n0\n0\n0\n<3>{"msg":"first"}\n<7>second\n');
  assert.throws(() => openJournal(`${path}-not`), /^Error: can't find journal/);
});

test('lines for a journal that does not read are limited in memory, and the journal gets the number of dropped lines', async (t) => {
  const { socket, journal } = await openTestJournal(t);
  const line = `${'x'.repeat(10_000)}\n`;
  for (let i = 0; i < 1000; i++) journal.write(line, 'info');
  const reading = readUntil(await socket, 'last\n');
  await journal.flush();
  journal.write('last\n', 'info');
  const received = await reading;
  const missing = Number(/<4>(\d+) lines are missing/.exec(received)?.[1]);
  const written = received.split('x\n').length - 1;
  assert.equal(written + missing, 1000);
  assert.ok(written < 150, `${written} lines of 10 kB`);
});

test('the logger connects again when the journal has closed the stream, and loses no line', async (t) => {
  const { server, socket, journal } = await openTestJournal(t);
  const first = await socket;
  journal.write('first\n', 'info');
  await journal.flush();
  await once(first.destroy(), 'close');
  const second = once(server, 'connection');
  journal.write('second\n', 'info');
  const [accepted] = await second;
  assert.equal(await readUntil(accepted, 'second\n'), 'quorate\n\n6\n1\n0\n0\n0\n<6>second\n');
});
