import assert from 'node:assert/strict';
import { type Client, compare, connect, op } from '@quorate/client';
import { waitUntil } from '@quorate/harness';
import { damageFiles } from './files.ts';
import { type Machine, TIMEOUT_MS } from './machine.ts';
import type { Scenario } from './scenario.ts';
import { idOf, type Site, startAll, whenWhole } from './site.ts';

const removalFlag = '--remove-dead-voters-after=4s';
const writerCount = 4;

/**
 * Counts up one key for each writer. No writer repeats a call, and any error fails the scenario. The client library
 * itself sends a transaction again, within its default timeout, if no member has processed it or its response is lost.
 * The condition makes that safe, and the final values show that no write was lost.
 */
class Counters {
  readonly counts: number[] = Array(writerCount).fill(0);
  readonly errors: unknown[] = [];
  private readonly client: Client;
  private readonly writing: Promise<unknown>;
  private isOver = false;

  constructor(machines: readonly Machine[]) {
    this.client = connect(machines.map(({ endpoint }) => `http://${endpoint}`));
    const write = (writer: number) => this.write(writer).catch((error: unknown) => this.errors.push(error));
    this.writing = Promise.all(this.counts.map((_, writer) => write(writer)));
  }

  private async write(writer: number): Promise<void> {
    const key = `counter/${writer}`;
    for (let count = 0; !this.isOver; this.counts[writer] = ++count) {
      const write = op.put(key, String(count + 1));
      await this.client
        .transaction()
        .if(compare.version(key, '=', count))
        .do(write)
        .commit({ idempotent: true });
    }
  }

  /** Waits until each writer has completed further writes. */
  async whenAdvanced(): Promise<void> {
    const before = [...this.counts];
    const hasAdvanced = () => this.counts.every((count, writer) => count > (before[writer] ?? 0) + 20);
    await waitUntil('further writes', TIMEOUT_MS, () => this.errors.length > 0 || hasAdvanced());
    assert.deepEqual(this.errors, []);
  }

  async stop(): Promise<void> {
    this.isOver = true;
    await this.writing;
    await this.client.close();
  }
}

/** Lets a machine die, starts another machine, and waits until the cluster lists only running machines. */
async function replace(site: Site, machines: Machine[], dead: Machine, next: Machine): Promise<void> {
  await dead.kill();
  machines.splice(machines.indexOf(dead), 1);
  next.flags = [...site.autopilotFlags, removalFlag, `--join=${machines.map(({ peerUrl }) => peerUrl)}`];
  next.start();
  machines.push(next);
  await whenWhole(machines, { everyMs: 200, isObsolete: ({ name }) => name === dead.name });
}

async function replaceFiveMachines(site: Site): Promise<void> {
  const machines: Machine[] = await site.found(removalFlag);
  const spares: Machine[] = [];
  while (spares.length < 5) spares.push(await site.add());
  const counters = new Counters(site.prepared);
  try {
    for (const [turn, next] of spares.entries()) {
      await counters.whenAdvanced();
      const leader = await site.waitLeader(machines);
      const dead = turn % 2 === 0 ? leader : (machines.find((machine) => machine !== leader) as Machine);
      await replace(site, machines, dead, next);
    }
    await counters.whenAdvanced();
  } finally {
    await counters.stop();
  }
  assert.deepEqual(counters.errors, []);
  for (const machine of machines) {
    for (const [writer, count] of counters.counts.entries())
      assert.equal(await machine.get(`counter/${writer}`), String(count));
  }
}

async function returnAfterRemoval(site: Site): Promise<void> {
  const machines: Machine[] = await site.found(removalFlag);
  const dead = machines[0] as Machine;
  await dead.put('key', 'value');
  await replace(site, machines, dead, await site.add());
  assert.ok(machines.some(({ log }) => log.includes('autopilot removes a dead voter')));
  const ids = await Promise.all(machines.map(idOf));
  dead.startToFail();
  await dead.expectLog(/autopilot leaves a removed member out/);
  await waitUntil('the exit of the removed member', TIMEOUT_MS, () => !dead.isRunning);
  damageFiles(dead);
  dead.start();
  await dead.expectLog(/replaced this member as a dead voter/);
  await whenWhole(machines, { isObsolete: ({ peerURLs }) => String(peerURLs) === dead.peerUrl });
  assert.deepEqual(await Promise.all(machines.map(idOf)), ids);
  // The advice of that warning brings the machine back.
  const [, url] = /--keep=([^`]+)`/.exec(await dead.expectLog(/as a dead voter/)) ?? [];
  await dead.stop();
  await dead.recover(`--keep=${url}`);
  await startAll([...machines, dead]);
  assert.equal(await dead.get('key'), 'value');
}

export const replacementScenarios: readonly Scenario[] = [
  { name: 'five dead machines are replaced in turn, without a command or a failed write', run: replaceFiveMachines },
  { name: 'a dead machine that returns after its removal stays out, also with damaged files', run: returnAfterRemoval },
];
