// Runs members with the settings of a deployment, each on a loopback address of its own, so that their ports are those
// of the deployment.
import { spawn } from 'node:child_process';
import { mkdirSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const startTimeoutMs = 30_000;

/**
 * @typedef {object} Member
 * @property {string} name
 * @property {string} address
 * @property {Readonly<Record<string, string>>} environment
 */

/**
 * Waits until a URL answers with status 200.
 * @param {string} url
 */
export async function waitFor(url) {
  for (const endMs = Date.now() + startTimeoutMs; Date.now() < endMs; ) {
    const isReady = await fetch(url).then(
      ({ status }) => status === 200,
      () => false,
    );
    if (isReady) return;
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  throw new Error(`${url} did not answer in time`);
}

/**
 * Starts the members, waits for the readiness probe of each and calls `use`. Then it stops them with SIGTERM, as each
 * platform does.
 * @param {string} command
 * @param {string} folder
 * @param {readonly Member[]} members
 * @param {() => void} use
 */
export async function withMembers(command, folder, members, use) {
  const running = members.map(({ name, address, environment }) => {
    const dataDir = join(folder, name);
    mkdirSync(dataDir, { recursive: true, mode: 0o700 });
    const settings = Object.entries(environment).map(([key, value]) => [
      key,
      value.replace(/0\.0\.0\.0|127\.0\.0\.1/, address),
    ]);
    const env = { PATH: process.env.PATH, ...Object.fromEntries(settings), ETCD_DATA_DIR: join(dataDir, 'data') };
    const log = openSync(join(folder, `${name}.log`), 'w');
    const child = spawn(command, { env, stdio: ['ignore', log, log] });
    const ended = new Promise((resolve) => child.once('exit', (code, signal) => resolve(signal ?? code)));
    return { name, address, child, ended };
  });
  try {
    await Promise.all(running.map(({ address }) => waitFor(`http://${address}:2381/readyz`)));
    await use();
  } catch (error) {
    for (const { name } of running) console.error(readFileSync(join(folder, `${name}.log`), 'utf8').slice(-3000));
    throw error;
  } finally {
    for (const { child } of running) child.kill('SIGTERM');
    await Promise.all(running.map(({ ended }) => ended));
  }
}
