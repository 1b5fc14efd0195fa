// Runs the manual's code for hot reload in a web server, and edits that code while the server runs.
import assert from 'node:assert/strict';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Child } from '@quorate/harness';
import { freePorts, waitUntil } from '@quorate/testing/network';
import { run } from '../package/commands.ts';
import { embeddingCode } from './embedding-code.ts';
import { toolCommand } from './tools.ts';

/** Calls an action of the route, or reads the page at a path. */
// biome-ignore lint/suspicious/noExplicitAny: each action returns other JSON.
export type Call = (action: string) => Promise<any>;

const variables = { NEXT_TELEMETRY_DISABLED: '1', DO_NOT_TRACK: '1' };
const timeoutMs = 180_000;

function writeModule(project: string, version: number) {
  const code = `${embeddingCode('With hot reload')}export const version = ${version};\n`;
  writeFileSync(join(project, 'database.js'), code);
}

function addApplication(project: string) {
  cpSync(new URL('../package/project/web', import.meta.url), project, { recursive: true });
  writeModule(project, 1);
}

async function withServer(project: string, [program = '', ...args]: string[], use: (call: Call) => Promise<void>) {
  const [port] = await freePorts(1);
  const server = new Child(program, args, { cwd: project, env: { ...variables, PORT: String(port) } });
  try {
    await server.waitForLog(/Ready/);
    await use(async (action) => {
      const response = await fetch(
        `http://127.0.0.1:${port}/${action.startsWith('/') ? action.slice(1) : `?action=${action}`}`,
        {
          headers: { connection: 'close' },
          signal: AbortSignal.timeout(timeoutMs),
        },
      );
      assert.equal(response.status, 200, action);
      return action.startsWith('/') ? response.text() : response.json();
    });
  } catch (error) {
    throw new Error(`${error}\n${server.log}`);
  } finally {
    await server.stop();
  }
}

async function checkReload(project: string, call: Call) {
  assert.equal(await call('visit'), '1');
  writeModule(project, 2);
  await waitUntil('the reload', timeoutMs, async () => (await call('version')) === 2, 200);
  assert.equal(await call('visit'), '2');
  assert.match(await call('startAgain'), /in use by another member in this process/);
  assert.equal(await call('useThreads'), 200);
}

async function checkCopies(call: Call) {
  const expected = '{visits:1,timeout:2,owner:ann,id:1234567890123456789} true';
  assert.equal(await call('changeJob'), expected);
  assert.ok((await call('/report')).includes(expected), 'the page has another result than the route');
}

export async function checkNext(project: string) {
  addApplication(project);
  const next = [process.execPath, 'node_modules/next/dist/bin/next'];
  await withServer(project, [...next, 'dev', '--hostname=127.0.0.1'], async (call) => {
    await checkReload(project, call);
    await checkCopies(call);
  });
  assert.doesNotMatch(
    await run(project, ['sh', '-c', 'exec "$@" 2>&1', 'sh', ...next, 'build'], variables),
    /warning/i,
  );
  await withServer(project, [...next, 'start', '--hostname=127.0.0.1'], async (call) => {
    assert.equal(await call('visit'), '3');
    await checkCopies(call);
    assert.equal(await call('useThreads'), 200);
  });
}

export async function checkBunHot(project: string) {
  addApplication(project);
  const command = [await toolCommand('bun@1', 'bun'), '--hot', 'bun-server.js'];
  await withServer(project, command, (call) => checkReload(project, call));
}
