import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { sleep } from '@quorate/harness';
import { type Project, underLoad } from './project.ts';

export const ids = [1, 2, 3];

/** Draws one, two or all nodes, depending on the round. */
export function drawVictims(round: number): [number, ...number[]] {
  const first = randomInt(1, 4);
  return [first, ...ids.slice(0, [0, 0, 1, 2][round % 4]).map((step) => 1 + ((first - 1 + step) % 3))];
}

/** Gives an example short elections, and so many snapshots that kills meet them. */
const hasten = (text: string) => text.replace('machine })', 'machine, electionMs: 300, snapshotEvery: 50 })');

export async function killWorker(project: Project): Promise<string> {
  await project.copyExample('job-queue.mjs', hasten);
  const workers = ids.map((id) => project.start('job-queue.mjs', id));
  const having = (line: string) => workers.filter(({ stdout }) => stdout.includes(line));
  workers[0]?.process.stdin.write('report\n');
  await project.until('the start of the job', () => having('started report').length > 0);
  await having('started report')[0]?.kill();
  await project.until('the end of the job', () => having('finished report').length > 0);
  assert.deepEqual([having('started report').length, having('finished report').length], [2, 1]);
  return 'another worker finishes the job of a killed worker';
}

export async function killCounters(project: Project, rounds: number): Promise<string> {
  const ports = (await project.copyExample('counter.mjs', hasten)).slice(3);
  const nodes = new Map(ids.map((id) => [id, project.start('counter.mjs', id)]));
  const results = new Set<number>();
  let [keys, highest, retries, kills] = [0, 0, 0, 0];
  /** Repeats a request, by default on random nodes. */
  const request = async (init: RequestInit, port?: number) => {
    let [seen, value] = [highest, Number.NaN];
    const send = async () => {
      const response = fetch(`http://127.0.0.1:${port ?? ports[randomInt(3)]}`, init);
      value = Number(await response.then((each) => each.text()).catch(() => undefined));
      if (!Number.isInteger(value)) retries++;
      return Number.isInteger(value);
    };
    await project.until('a response', send, Infinity, 30);
    assert.ok(value >= seen, `the counter went from ${seen} back to ${value}`);
    highest = Math.max(highest, value);
    return value;
  };
  const increment = async () =>
    results.add(await request({ method: 'POST', headers: { 'idempotency-key': `${++keys}` } }));
  const readOrIncrement = () => (randomInt(5) === 0 ? request({}) : increment());
  const restart = async (id: number) => {
    await nodes.get(id)?.kill();
    kills++;
    nodes.set(id, project.start('counter.mjs', id));
  };
  await underLoad(16, readOrIncrement, async () => {
    for (let round = 0; round < rounds; round++) {
      const goal = results.size + randomInt(20, 300);
      await project.until(`${goal} increments`, () => results.size >= goal);
      const victims = drawVictims(round);
      await Promise.all(victims.map(restart));
      // This kill meets the start.
      if (round % 5 === 0) await sleep(randomInt(100, 400)).then(() => restart(victims[0]));
    }
  });
  assert.equal(results.size, keys, 'two increments have the same result');
  for (const port of ports) assert.equal(await request({}, port), keys);
  return `${rounds} rounds, ${kills} kills, ${retries} retries; each of ${keys} increments is applied once`;
}
