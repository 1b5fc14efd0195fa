// Kills the processes of the library's examples.
import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { freePorts } from '../../packages/testing/dist/network/ports.js';
import { until } from './project.mjs';

/** @typedef {import('./project.mjs').Project} Project */

const clients = 16;

/**
 * Copies an installed example with free ports, short elections, and so many snapshots that kills meet them.
 * @param {Project} project
 * @param {string} name
 * @returns {Promise<number[]>} the ports for HTTP
 */
async function copyExample({ folder }, name) {
  const ports = await freePorts(6);
  const text = readFileSync(join(folder, 'node_modules/@quorate/replica/examples', name), 'utf8')
    .replace(/:700(\d)/g, (_, id) => `:${ports[id - 1]}`)
    .replace('8000 + id', `[${ports}][2 + id]`)
    .replace('machine })', 'machine, electionMs: 300, snapshotEvery: 50 })');
  writeFileSync(join(folder, name), text);
  return ports.slice(3);
}

/** @param {Project} project */
export async function killWorker(project) {
  await copyExample(project, 'job-queue.mjs');
  const workers = [1, 2, 3].map((id) => ({ child: project.start('job-queue.mjs', id), output: '' }));
  for (const worker of workers) worker.child.stdout?.on('data', (text) => (worker.output += text));
  const having = (/** @type {string} */ line) => workers.filter(({ output }) => output.includes(line));
  workers[0].child.stdin?.write('report\n');
  await until(() => having('started report').length > 0);
  await project.kill(having('started report')[0].child);
  await until(() => having('finished report').length > 0);
  assert.deepEqual([having('started report').length, having('finished report').length], [2, 1]);
  return 'job queue: another worker finishes the job of a killed one';
}

/** @param {Project} project @param {number} rounds */
export async function killCounters(project, rounds) {
  const ports = await copyExample(project, 'counter.mjs');
  const nodes = [1, 2, 3].map((id) => project.start('counter.mjs', id));
  /** The results of the increments. */
  const values = new Set();
  let [keys, highest, retries, kills, isOver] = [0, 0, 0, 0, false];
  /** Repeats a request, by default on random nodes. @param {RequestInit} init @param {number} [port] */
  const request = async (init, port) => {
    for (const seen = highest; ; retries++) {
      const response = fetch(`http://127.0.0.1:${port ?? ports[randomInt(3)]}`, init);
      const value = Number(await response.then((each) => each.text()).catch(() => undefined));
      if (Number.isInteger(value)) {
        assert.ok(value >= seen, `the counter went from ${seen} back to ${value}`);
        highest = Math.max(highest, value);
        return value;
      }
      await setTimeout(30);
    }
  };
  const runClient = async () => {
    while (!isOver) {
      if (randomInt(5) === 0) await request({});
      else values.add(await request({ method: 'POST', headers: { 'idempotency-key': String(++keys) } }));
    }
  };
  const restart = async (/** @type {number} */ i) => {
    await project.kill(nodes[i]);
    kills++;
    nodes[i] = project.start('counter.mjs', i + 1);
  };
  const runRounds = async () => {
    for (let round = 0; round < rounds; round++) {
      const goal = values.size + randomInt(20, 300);
      await until(() => values.size >= goal);
      const first = randomInt(3);
      await Promise.all(Array.from({ length: [1, 1, 2, 3][round % 4] }, (_, i) => restart((first + i) % 3)));
      // This kill meets the start.
      if (round % 5 === 0) await setTimeout(randomInt(100, 400)).then(() => restart(first));
    }
    isOver = true;
  };
  await Promise.all([runRounds(), ...Array.from({ length: clients }, runClient)]);
  assert.equal(values.size, keys, 'two increments have the same result');
  for (const port of ports) assert.equal(await request({}, port), keys);
  return `counter: ${rounds} rounds, ${kills} kills, ${retries} retries; each of ${keys} increments is applied once`;
}
