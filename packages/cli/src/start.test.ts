import assert from 'node:assert/strict';
import { once } from 'node:events';
import { chmodSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { type LogFields, type Logger, silentLogger } from '@quorate/base';
import { scratchDir } from '@quorate/harness';
import { dataDirKind } from './data-dir-kind.ts';
import { defaultInterface } from './default-host.ts';
import { describeError } from './describe-error.ts';
import { parseOpenFilesMax } from './open-files.ts';
import { notifyServiceManager, StartStatus } from './service-manager.ts';
import { listenOnLoopback } from './testing/servers.ts';

/** Returns a logger that records its messages. */
function recorder(): { readonly logger: Logger; readonly lines: string[] } {
  const lines: string[] = [];
  const write = (level: string) => (message: string, fields?: LogFields) => {
    lines.push(`${level} ${message}${fields?.filename === undefined ? '' : ` ${fields.filename}`}`);
  };
  return { lines, logger: { ...silentLogger, info: write('info'), warn: write('warn'), error: write('error') } };
}

test('the kind of a data directory depends on its content, and unknown files get a warning', () => {
  const { logger, lines } = recorder();
  const path = join(scratchDir('cli'), 'data');
  assert.equal(dataDirKind(logger, path), 'empty');
  mkdirSync(join(path, 'member'), { recursive: true });
  writeFileSync(join(path, 'stray'), '');
  assert.equal(dataDirKind(logger, path), 'member');
  mkdirSync(join(path, 'proxy'));
  assert.equal(dataDirKind(silentLogger, path), 'broken');
  rmSync(join(path, 'member'), { recursive: true });
  assert.equal(dataDirKind(silentLogger, path), 'proxy');
  assert.deepEqual(lines, ['warn found invalid file under data directory stray']);
});

test('the interface of the default route has destination and mask 0', () => {
  const head = 'Iface\tDestination\tGateway\tFlags\tRefCnt\tUse\tMetric\tMask';
  const local = 'eth1\t0000A8C0\t00000000\t0001\t0\t0\t0\t00FFFFFF';
  const route = 'eth0\t00000000\t0100A8C0\t0003\t0\t0\t0\t00000000';
  assert.equal(defaultInterface([head, local, route].join('\n')), 'eth0');
  assert.equal(defaultInterface([head, local].join('\n')), undefined);
});

test('the limit of open files is the soft limit', () => {
  const row = (soft: string) =>
    `Max processes 1 2 p\nMax open files            ${soft}                 4096        files \n`;
  assert.equal(parseOpenFilesMax(row('1024')), 1024);
  assert.equal(parseOpenFilesMax(row('unlimited')), undefined);
});

test('an error is described with its causes but without repetitions, and a port in use has the message of etcd', async (t) => {
  const cause = new Error('within');
  assert.equal(describeError(new Error('around', { cause })), 'around: within');
  assert.equal(describeError(new Error('within', { cause })), 'within');
  const port = await listenOnLoopback(t, createServer());
  const [error] = await once(createServer().listen(port, '127.0.0.1'), 'error');
  assert.equal(describeError(error), `listen tcp 127.0.0.1:${port}: bind: address already in use`);
});

test('systemd is notified with its own command if it asks for that, and a failure is only logged', async () => {
  const path = scratchDir('cli');
  const command = join(path, 'systemd-notify');
  writeFileSync(command, `#!/bin/sh\necho "$NOTIFY_SOCKET $@" > ${join(path, 'said')}\n`);
  chmodSync(command, 0o755);
  const notified = recorder();
  await notifyServiceManager(notified.logger, { PATH: `${path}:${process.env.PATH}`, NOTIFY_SOCKET: '/run/x' });
  assert.equal(readFileSync(join(path, 'said'), 'utf8'), `/run/x --ready --pid=${process.pid}\n`);
  assert.deepEqual(notified.lines, ['info notifying init daemon', 'info successfully notified init daemon']);
  const silent = recorder();
  await notifyServiceManager(silent.logger, { PATH: '/nowhere' });
  assert.deepEqual(silent.lines, notified.lines);
  const failed = recorder();
  await notifyServiceManager(failed.logger, { PATH: '/nowhere', NOTIFY_SOCKET: '/run/x' });
  assert.deepEqual(failed.lines, ['info notifying init daemon', 'error failed to notify systemd for readiness']);
});

test('systemd gets the progress of a long start in order, and no status after the start', async () => {
  const path = scratchDir('cli');
  const said = join(path, 'said');
  writeFileSync(join(path, 'systemd-notify'), `#!/bin/sh\necho "$@" >> ${said}\n`, { mode: 0o755 });
  const { logger, lines } = recorder();
  const start = async (environment: Record<string, string>, ...reports: string[]) => {
    const status = new StartStatus(logger, environment);
    for (const text of reports) status.report(text);
    await status.end();
    status.report('too late');
  };
  await start({ PATH: path }, 'without systemd');
  await start({ PATH: path, NOTIFY_SOCKET: join(path, 'notify') });
  await start({ PATH: path, NOTIFY_SOCKET: join(path, 'notify') }, 'reading the keys, 5%');
  const pid = `--pid=${process.pid}`;
  const expected = `STATUS=Starting: reading the keys, 5% EXTEND_TIMEOUT_USEC=90000000 ${pid}\nSTATUS= ${pid}\n`;
  assert.deepEqual([readFileSync(said, 'utf8'), lines], [expected, []]);
  await start({ PATH: '/nowhere', NOTIFY_SOCKET: join(path, 'notify') }, 'reading the keys, 5%');
  assert.equal(lines[0], 'warn failed to notify systemd of the progress');
});
