import assert from 'node:assert/strict';
import { readFileSync, realpathSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { test } from 'node:test';
import { attempt } from '@quorate/base';
import { bundleDir, launch, prepareServer, scratchDir, waitUntil } from '@quorate/harness';
import { adviceForCommand } from './command-advice.ts';
import { runProgram } from './command-line/testing/run-program.ts';
import { readConfiguration } from './configuration.ts';

const main = join(bundleDir, 'main.js');
const skip = process.platform !== 'linux' && 'needs /dev/full';

test('a member serves with a full log disk, a closed stderr and a moved log file', { skip }, async () => {
  const path = join(scratchDir('log'), 'member.log');
  symlinkSync('/dev/full', path);
  const rotation = ['--enable-log-rotation', '--log-rotation-config-json={"maxsize":1}'];
  const extraArgs = [`--log-outputs=${path},stderr`, ...rotation, '--heartbeat-interval=10', '--election-timeout=100'];
  const member = await launch(
    await prepareServer('quorate', { command: process.execPath, commandArgs: [main], extraArgs }),
  );
  member.child.process.stderr.destroy();
  const page = await (await fetch(`${member.clientUrl}/metrics`)).text();
  assert.match(page, /^quorate_log_dropped_lines_total\{log="main"\} [1-9]/m);

  // The new file is full, so the next line rotates it.
  writeFileSync(`${path}.new`, '\n'.repeat(1024 * 1024));
  renameSync(`${path}.new`, path);
  await member.post('kv/compaction', { revision: 1, physical: true });
  await waitUntil('the rotation', 10_000, () => attempt(() => readFileSync(path, 'utf8'))?.startsWith('{') === true);
  renameSync(path, `${path}.old`);
  await member.put('k', 'v');
  assert.equal(await member.stop(), 'signal SIGTERM');
  assert.match(readFileSync(`${path}.old`, 'utf8'), /^\{.*"log lines are missing","lines":\d+,"error":"ENOSPC/);
  assert.match(readFileSync(path, 'utf8'), /received signal.*closed etcd server/s);
});

test('an audit log that is a link to standard output does not overwrite the other log', { skip }, async () => {
  const folder = scratchDir('log');
  const [link, logFile] = [join(folder, 'logs', 'audit.log'), join(folder, 'output')];
  symlinkSync(folder, dirname(link));
  symlinkSync(relative(realpathSync(folder), '/dev/stdout'), link);
  const commandArgs = ['-c', 'exec "$@" > "$0"', logFile, process.execPath, main];
  const extraArgs = ['--log-outputs=stdout', `--audit-log=${link}`];
  const member = await launch(await prepareServer('quorate', { command: 'sh', commandArgs, extraArgs }));
  for (let i = 0; i < 20; i++) await member.put(`key-${i}`, 'v');
  await member.stop();
  const lines = readFileSync(logFile, 'utf8').trim().split('\n');
  assert.equal(lines.filter((line) => /key-\d/.test(JSON.stringify(JSON.parse(line)))).length, 20);
});

test('every kind of log warns of the flags and variables that a configuration file overrides', async () => {
  const logOf = async (format: string, args: readonly string[], options = {}) => {
    const folder = scratchDir('log');
    const [file, log] = [join(folder, 'quorate.yaml'), join(folder, 'member.log')];
    writeFileSync(file, JSON.stringify({ name: 'm1', 'log-format': format, 'log-outputs': [log] }));
    await runProgram(async (program) => {
      const outcome = await readConfiguration([`--config-file=${file}`, ...args], program, adviceForCommand);
      assert.ok('logger' in outcome);
      await outcome.logger.flush();
      return 0;
    }, options);
    return readFileSync(log, 'utf8');
  };
  const env = { ETCD_DATA_DIR: 'd' };
  const warning = /warn.*--force-new-cluster and ETCD_DATA_DIR have no effect beside a configuration file/;
  assert.match(await logOf('json', ['--force-new-cluster'], { env }), warning);
  assert.match(await logOf('console', ['--force-new-cluster'], { env, isTerminal: true }), warning);
  assert.doesNotMatch(await logOf('json', ['--name=m1']), /no effect/);
});
