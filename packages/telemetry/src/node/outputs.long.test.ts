import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, test } from 'node:test';
import { scratchDir, waitUntil } from '@quorate/harness';
import { createLogger } from './json-logger.ts';
import { LineQueue } from './line-queue.ts';
import { openBackgroundOutput } from './outputs.ts';

const rotation = { sizeMegabytesMax: 1, ageDaysMax: 0, backupsMax: 0, inLocalTime: false, compresses: false };
const skip = process.platform !== 'linux' && 'needs /dev/full and named pipes';
const parse = (content: string) => content.split('\n').flatMap((line) => (line === '' ? [] : [JSON.parse(line)]));
const messagesIn = (path: string) => parse(fs.readFileSync(path, 'utf8')).map(({ msg }) => msg);

for (const [kind, options] of Object.entries({ plain: {}, rotated: { rotation } })) {
  const open = (path: string) => createLogger({ level: 'info', format: 'json', outputs: [path], ...options });

  test(`a ${kind} log file is opened again after it or its folder was moved or deleted`, () => {
    const folder = join(scratchDir('log'), 'logs');
    const path = join(folder, 'x.log');
    fs.mkdirSync(folder);
    const logger = open(path);
    logger.info('first');
    fs.renameSync(path, `${path}.old`);
    logger.info('after the move');
    assert.deepEqual([messagesIn(`${path}.old`), messagesIn(path)], [['first'], ['after the move']]);
    fs.rmSync(folder, { recursive: true });
    logger.info('after the deletion');
    fs.renameSync(folder, `${folder}.old`);
    logger.info('in the moved folder');
    assert.deepEqual(messagesIn(join(`${folder}.old`, 'x.log')), ['after the deletion', 'in the moved folder']);
    fs.mkdirSync(folder);
    logger.info('in the new folder');
    assert.deepEqual(messagesIn(path), ['in the new folder']);
    assert.equal(logger.droppedLines?.(), 0);
  });

  test(`a ${kind} log on a full disk counts its lines, and reports them when there is space`, { skip }, async () => {
    const path = join(scratchDir('log'), 'x.log');
    fs.symlinkSync('/dev/full', path);
    const logger = open(path);
    for (const message of ['a', 'b', 'c']) logger.info(message);
    assert.equal(logger.droppedLines?.(), 3);
    fs.unlinkSync(path);
    await waitUntil('the line about the gap', 5_000, () => fs.existsSync(path), 1);
    logger.info('again');
    const [gap, next] = parse(fs.readFileSync(path, 'utf8'));
    assert.deepEqual([gap.msg, gap.lines, next.msg], ['log lines are missing', 3, 'again']);
    assert.match(gap.error, /ENOSPC/);
  });
}

test('a line that a failed write has cut counts as dropped, and does not damage the next line', () => {
  let [written, room] = ['', 6];
  const write = (bytes: Uint8Array) => {
    if (room === 0) throw new Error('full');
    const taken = bytes.subarray(0, room);
    written += Buffer.from(taken);
    room -= taken.length;
    return taken.length;
  };
  const queue = new LineQueue({ write }, { queuedBytesMax: 100, gapLine: (lines, why) => `${lines} ${why}\n` });
  for (const line of ['one\n', 'two\n', 'three\n']) queue.write(line);
  room = 100;
  queue.write('four\n');
  assert.equal(written, 'one\ntw\n2 full\nfour\n');
});

test('a line does not join the part of a line that an earlier process has left', async () => {
  const path = join(scratchDir('log'), 'x.log');
  fs.writeFileSync(path, 'one\ntw');
  for (const line of ['three\n', 'four\n']) {
    const output = openBackgroundOutput(path, { queuedBytesMax: 100 });
    output.write(line);
    await output.close();
  }
  assert.equal(fs.readFileSync(path, 'utf8'), 'one\ntw\nthree\nfour\n');
});

test('a named pipe gets the lines from before its first reader, and resumes with its next reader', { skip }, () => {
  const path = join(scratchDir('log'), 'pipe');
  execFileSync('mkfifo', [path]);
  const logger = createLogger({ level: 'info', format: 'json', outputs: [path] });
  const readWith = (message: string) => {
    const reader = fs.openSync(path, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK);
    logger.info(message);
    const buffer = Buffer.alloc(4096);
    const content = buffer.toString('utf8', 0, fs.readSync(reader, buffer));
    fs.closeSync(reader);
    return parse(content).map(({ msg }) => msg);
  };
  logger.info('early');
  assert.deepEqual(readWith('first'), ['early', 'first']);
  logger.info('lost');
  assert.deepEqual(readWith('second'), ['log lines are missing', 'second']);
});

test('long fields are cut, and fields that are too many or circular are omitted', () => {
  const path = join(scratchDir('log'), 'x.log');
  const logger = createLogger({ level: 'info', format: 'json', outputs: [path] });
  const circle: Record<string, unknown> = {};
  circle.self = circle;
  logger.info('long', { path: 'x'.repeat(1e6) });
  logger.info('many', { urls: Array(1e5).fill('x') });
  logger.info('circular', circle);
  const [long, many, circular] = parse(fs.readFileSync(path, 'utf8'));
  assert.equal(long.path.length, 16 * 1024);
  assert.deepEqual([many.urls, many['fields-omitted']], [undefined, 'they are too long']);
  assert.match(circular['fields-omitted'], /circular/);
});

test('an output in the background follows a moved file, and reports a failure once', { skip }, async () => {
  const path = join(scratchDir('log'), 'x.log');
  const events: unknown[] = [];
  const report = (event: unknown) => events.push(event);
  fs.symlinkSync('/dev/full', path);
  const output = openBackgroundOutput(path, { queuedBytesMax: 100, onFailure: report, onGap: report });
  for (const line of ['a\n', 'b\n']) {
    output.write(line);
    await output.flush();
  }
  fs.renameSync(path, `${path}.old`);
  output.write('c\n');
  await output.close();
  assert.equal(fs.readFileSync(path, 'utf8'), 'c\n');
  assert.match(events.join('|'), /^ENOSPC[^|]*\|2$/);
});

test('a log in the background keeps its order and its size limit, and drops old lines above its limit', async () => {
  const folder = scratchDir('log');
  const logger = createLogger({ level: 'info', format: 'json', outputs: [join(folder, 'x.log')], rotation });
  logger.stopBlocking?.();
  for (let i = 0; i < 200; i++) logger.info(`${i}`, { text: 'x'.repeat(10_000) });
  const dropped = logger.droppedLines?.() ?? 0;
  await logger.flush();
  const paths = fs
    .readdirSync(folder)
    .sort()
    .map((name) => join(folder, name));
  const kept = Array.from({ length: 199 - dropped }, (_, i) => `${1 + dropped + i}`);
  assert.deepEqual(paths.flatMap(messagesIn), ['0', 'log lines are missing', ...kept]);
  assert.ok(paths.length > 1 && paths.every((path) => fs.statSync(path).size <= 1024 * 1024));
});

describe('a process', { skip, concurrency: true }, () => {
  const imports = `import { createLogger, openBackgroundOutput } from ${JSON.stringify(import.meta.resolve('./index.ts'))};`;
  const flood = `${imports}
    const logger = createLogger({ level: 'info', format: 'json', outputs: [] });
    for (let i = 0; i < 400; i++) logger.info('line ' + i, { text: 'x'.repeat(10_000) });
    logger.fatal('last');
    process.stdout.write(String(logger.droppedLines()), () => process.exit(3));`;
  const start = (code: string, stderr: 'pipe' | number = 'pipe') =>
    spawn(process.execPath, ['--input-type=module', '-e', code], {
      stdio: ['ignore', 'pipe', stderr],
      env: { ...process.env, UV_THREADPOOL_SIZE: '1' },
      timeout: 20_000,
    });

  test('runs on while nobody reads its socket, and a late reader gets the gap and the last lines', async () => {
    const child = start(flood);
    const dropped = Number(String(await once(child.stdout ?? assert.fail(), 'data')));
    const lines = parse(await text(child.stderr ?? assert.fail()));
    const gaps = lines.filter(({ msg }) => msg === 'log lines are missing');
    assert.ok(dropped > 200, `${dropped} dropped`);
    assert.equal(
      gaps.reduce((sum, gap) => sum + gap.lines, 0),
      dropped,
    );
    assert.equal(lines.length - gaps.length + dropped, 401);
    assert.equal(lines.at(-1).msg, 'last');
  });

  test('ends although nobody ever reads its pipe', async (t) => {
    const path = join(scratchDir('log'), 'pipe');
    execFileSync('mkfifo', [path]);
    const pipe = fs.openSync(path, 'r+');
    t.after(() => fs.closeSync(pipe));
    assert.deepEqual(await once(start(flood, pipe), 'exit'), [3, null]);
  });

  test('keeps the order of its log when it exits while a write waits for a thread', async () => {
    const path = join(scratchDir('log'), 'x.log');
    // The only thread computes a key between the preparation of the first line and its write.
    const code = `${imports}
      import { pbkdf2 } from 'node:crypto';
      import { stat } from 'node:fs/promises';
      const logger = createLogger({ level: 'info', format: 'json', outputs: [${JSON.stringify(path)}] });
      logger.stopBlocking();
      process.on('exit', () => logger.info('third'));
      logger.info('first');
      const prepared = stat('.');
      pbkdf2('', '', 30_000, 32, 'sha256', () => {});
      await prepared;
      logger.fatal('second');
      process.exit(1);`;
    await once(start(code), 'exit');
    assert.deepEqual(messagesIn(path), ['first', 'second', 'third']);
  });

  test('keeps the lines of stderr and of its paths in one file', async (t) => {
    const path = join(scratchDir('log'), 'x.log');
    const file = fs.openSync(path, 'w');
    t.after(() => fs.closeSync(file));
    const code = `${imports}
      const logTo = (output) => createLogger({ level: 'info', format: 'json', outputs: [output] });
      const audit = openBackgroundOutput('/proc/self/fd/2', { queuedBytesMax: 100 });
      logTo('/dev/stderr').info('first');
      audit.write('{"msg":"second"}\\n');
      await audit.close();
      logTo('stderr').info('third');`;
    await once(start(code, file), 'exit');
    assert.deepEqual(messagesIn(path), ['first', 'second', 'third']);
  });

  test('writes the lines of an output in the background when it crashes', async () => {
    const path = join(scratchDir('log'), 'x.log');
    const code = `${imports}
      const output = openBackgroundOutput(${JSON.stringify(path)}, { queuedBytesMax: 100 });
      output.write('a\\n');
      output.write('b\\n');
      throw new Error('crash');`;
    await once(start(code), 'exit');
    assert.equal(fs.readFileSync(path, 'utf8'), 'a\nb\n');
  });
});
