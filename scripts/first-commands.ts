// Runs the README's first commands as a stranger does: unchanged, and each on a copy of the sources in which nothing is
// installed or built. The copies have an unusual path with spaces, no `.git` and nothing beside them, and the
// environment is that of a server or of another project's CI. This script has no dependencies.
//
//     node scripts/first-commands.ts [start] [test] [install] [--checkout FOLDER]
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, join, relative, resolve, sep } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { root } from './checkout.ts';

const { values, positionals } = parseArgs({ options: { checkout: { type: 'string' } }, allowPositionals: true });
const checkout = resolve(values.checkout ?? root);
const readme = readFileSync(join(checkout, 'README.md'), 'utf8');
const parent = mkdtempSync(join(tmpdir(), 'quorate #1 (é) '));
const inherited = Object.entries(process.env).filter(([name]) => !/^(ETCD|QUORATE_|RAFT_|FORCE_COLOR$)/.test(name));
const env = { ...Object.fromEntries(inherited), CI: 'true', NODE_ENV: 'production' };
const timeoutMs = 10 * 60_000;
const url = 'http://localhost:2379';
const groups: Set<number> = new Set();

/** Returns the first line of the README that begins with this command. */
function readmeLine(start: string) {
  return readme.split('\n').find((line) => line.startsWith(start)) ?? assert.fail(`the README has no \`${start}\``);
}

/** Copies the sources, with changes that are not committed yet, but without what git ignores. */
function freshCopy(name: string) {
  const patterns = readFileSync(join(checkout, '.gitignore'), 'utf8').trim().split('\n');
  const ignored = [...patterns, '/.git'].map((line) => {
    const glob = line.replace(/\/$/, '').replaceAll('.', '\\.').replaceAll('*', '[^/]*');
    return new RegExp(`${glob.startsWith('/') ? '^' : '/'}${glob}$`);
  });
  const folder = join(parent, name, basename(checkout));
  const filter = (path: string) =>
    !ignored.some((pattern) => pattern.test(`/${relative(checkout, path).replaceAll(sep, '/')}`));
  cpSync(checkout, folder, { recursive: true, verbatimSymlinks: true, filter });
  return folder;
}

/** Starts a line in a shell with its own process group, as a terminal does. */
function start(cwd: string, line: string) {
  const child = spawn('sh', ['-c', line], { cwd, env, detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
  const group = -Number(child.pid);
  groups.add(group);
  const state = { stdout: '', output: '', hasEnded: false, interrupt: () => process.kill(group, 'SIGINT') };
  child.stdout.setEncoding('utf8').on('data', (text) => (state.stdout += text));
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (state.output += text));
  const timer = setTimeout(() => process.kill(group, 'SIGKILL'), timeoutMs);
  const ended = once(child, 'close').then(([status]) => {
    clearTimeout(timer);
    groups.delete(group);
    state.hasEnded = true;
    return status;
  });
  return Object.assign(state, { ended });
}

/** Returns the standard output of a line that must succeed. */
async function run(cwd: string, line: string) {
  const command = start(cwd, line);
  assert.ok((await command.ended) === 0, `\`${line}\` has failed:\n${command.output}`);
  return command.stdout;
}

/** Runs a line that starts a member, uses the member, and stops it with Ctrl-C. */
async function serve(cwd: string, line: string, quorate: string, use?: () => Promise<void>) {
  // The commands must never write to an etcd that already runs.
  const socket = connect(2379, 'localhost');
  await assert.rejects(once(socket, 'connect'), 'the README needs the port 2379, which is in use');
  const member = start(cwd, line);
  while (!(await fetch(`${url}/health`).catch(() => undefined))?.ok) {
    assert.ok(!member.hasEnded, `\`${line}\` has ended:\n${member.output}`);
    await sleep(100);
  }
  await use?.();
  // A worker thread hashes the password. The worker and the dashboard are bundles of their own.
  await run(cwd, `${quorate} ctl user add ann:secret`);
  assert.ok((await fetch(`${url}/dashboard/app.js`)).ok, 'the dashboard is missing');
  member.interrupt();
  await member.ended;
  assert.match(member.output, /closed etcd server/);
}

const checks: Record<string, (folder: string) => Promise<void>> = {
  start: (folder) =>
    serve(folder, readmeLine('npm start'), 'bin/quorate', async () => {
      const steps = [...readme.matchAll(/^\$ (.*)\n((?:[^$`].*\n)*)/gm)];
      assert.ok(steps.length > 0, 'the README has no first steps');
      for (const [, line = '', shown] of steps) assert.equal(await run(folder, line), shown, line);
      assert.ok(existsSync(join(folder, 'default.etcd')));
    }),
  async test(folder) {
    // Colours are on, as in a terminal, because some tests read what programs print.
    const output = await run(folder, `export FORCE_COLOR=1; ${readmeLine('npm test')}`);
    assert.match(output, /^[1-9]\d* passed, 0 failed, \d+ skipped\n$/m);
    console.log(output.slice(output.search(/^\d+ (skipped:|passed,)/m)).trimEnd());
  },
  async install(folder) {
    await run(folder, readmeLine('npm run package'));
    const project = join(parent, 'project');
    mkdirSync(project);
    await run(project, readmeLine('npm install').replace('/path/to/the/clone', `'${folder}'`));
    await serve(project, readmeLine('npx quorate'), 'npx quorate');
  },
};

process.on('exit', () => {
  for (const group of groups) process.kill(group, 'SIGKILL');
  rmSync(parent, { recursive: true, force: true, maxRetries: 5 });
});
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1));
try {
  for (const name of positionals.length > 0 ? positionals : Object.keys(checks)) {
    assert.ok(name in checks, `${name} is none of ${Object.keys(checks).join(', ')}`);
    const folder = freshCopy(name);
    const startMs = performance.now();
    await checks[name]?.(folder);
    console.log(`ok ${((performance.now() - startMs) / 1000).toFixed(0).padStart(4)} s  ${name}`);
  }
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exit(1);
}
