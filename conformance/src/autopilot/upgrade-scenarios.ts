import assert from 'node:assert/strict';
import { initialCluster } from '../support/member-group.ts';
import { copyCount } from './files.ts';
import { commonInstance, instanceOf } from './history-scenarios.ts';
import type { Machine } from './machine.ts';
import type { Scenario } from './scenario.ts';
import { type Site, startAll, stopAll, type Three, timingFlags } from './site.ts';

type Program = Pick<Machine, 'kind' | 'command' | 'flags'>;

/** Writes new keys through all members in turn, until it is stopped. */
class Load {
  private readonly acknowledged: string[] = [];
  private readonly writers: Promise<unknown>;
  private isStopped = false;

  constructor(machines: Three) {
    this.writers = Promise.all(machines.map((machine) => this.write(machine)));
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    await this.writers;
  }

  async verify(machine: Machine): Promise<void> {
    await machine.get('load/');
    const range = { key: Buffer.from('load/'), range_end: Buffer.from('load0'), keys_only: true };
    const result = await machine.call('KV.Range', range, 10_000);
    const keys = new Set(result.ok ? (result.message.kvs as { key: Buffer }[]).map(({ key }) => key.toString()) : []);
    assert.ok(this.acknowledged.length > 100);
    assert.deepEqual(
      this.acknowledged.filter((key) => !keys.has(key)),
      [],
    );
  }

  private async write(machine: Machine): Promise<void> {
    for (let i = 0; !this.isStopped; i++) {
      const key = `load/${machine.name}/${i}`;
      await machine.put(key, 'value');
      this.acknowledged.push(key);
    }
  }
}

async function swap(machines: Three, machine: Machine, program: Program): Promise<void> {
  await machine.stop();
  Object.assign(machine, program);
  await startAll(machines);
}

/** Upgrades member by member under load, goes back with one member, and finally lets etcd 3.7 open all directories. */
async function upgrade(site: Site, programOf: (machines: Three) => Program): Promise<void> {
  const machines = await site.addThree();
  const [first, second, third] = machines;
  const current: Program = { kind: 'quorate', command: undefined, flags: first.flags };
  const earlier = programOf(machines);
  for (const machine of machines) Object.assign(machine, earlier);
  await startAll(machines);
  const load = new Load(machines);
  let id: string;
  try {
    await swap(machines, first, current);
    await swap(machines, first, earlier);
    for (const machine of [second, third]) await swap(machines, machine, current);
    // Both are undefined, unless the earlier program has instance ids too.
    assert.equal(
      await instanceOf(second),
      await instanceOf(first),
      'a member that runs the earlier program may have an id in its directory',
    );
    await swap(machines, first, current);
    id = await commonInstance(machines);
    await swap(machines, second, earlier);
    await swap(machines, second, current);
  } finally {
    await load.stop();
  }
  assert.equal(await commonInstance(machines), id);
  for (const machine of machines) await load.verify(machine);
  await stopAll(machines);
  for (const machine of machines)
    Object.assign(machine, { kind: 'etcd37', flags: [...timingFlags, initialCluster(machines)] });
  await startAll(machines);
  for (const machine of machines) await load.verify(machine);
  assert.deepEqual(machines.map(copyCount), [0, 0, 0]);
}

/** The first member publishes the id in an entry that the others must ignore, and adopt after their upgrade. */
async function foundMixed(site: Site, other: Pick<Program, 'kind' | 'command'>): Promise<void> {
  const machines = await site.addThree(timingFlags);
  const [first, ...others] = machines;
  for (const machine of others) Object.assign(machine, other);
  await startAll(machines);
  await first.put('key', 'value');
  const id = await commonInstance([first]);
  for (const machine of others)
    await swap(machines, machine, { kind: 'quorate', command: undefined, flags: first.flags });
  assert.equal(await commonInstance(machines), id);
  for (const machine of machines) assert.equal(await machine.get('key'), 'value');
}

export const upgradeScenarios: readonly Scenario[] = [
  {
    name: 'a cluster of an earlier release gets an instance id in an upgrade under load, and etcd opens its directories',
    needs: ['previous', 'etcd37'],
    run: (site, { previous }) => upgrade(site, ([{ flags }]) => ({ kind: 'quorate', command: previous, flags })),
  },
  {
    name: 'a cluster of etcd gets an instance id in an upgrade under load, and etcd opens its directories',
    needs: ['etcd37'],
    run: (site) =>
      upgrade(site, (machines) => ({
        kind: 'etcd37',
        command: undefined,
        flags: [...timingFlags, initialCluster(machines)],
      })),
  },
  ...(['etcd34', 'etcd37', 'previous'] as const).map((other) => ({
    name: `a cluster that was founded with ${other} keeps its instance id in an upgrade`,
    needs: [other],
    run: ((site, { previous }) =>
      foundMixed(
        site,
        other === 'previous' ? { kind: 'quorate', command: previous } : { kind: other, command: undefined },
      )) satisfies Scenario['run'],
  })),
];
