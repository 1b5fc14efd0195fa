import { errors, services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { chance, pick } from '@quorate/simulated-io';
import { type CallOutcome, describeOutcome } from '../clients/rpc-client.ts';
import type { SimulatedNode } from '../member/simulated-node.ts';
import type { TrialContext } from './trial-context.ts';

const { Put, Range } = services.KV.methods;
const { Lock, Unlock } = services.Lock.methods;
const key = utf8ToBytes('trial');
const name = utf8ToBytes('trial/lock');
const suffixes = { log: '.wal', database: '/db', disk: '' } as const;
/** A follower gets 512 messages ahead of its log, and the memory holds 1.7 MB ahead of the database. */
const loads = [
  { count: 1, bytes: 0 },
  { count: 600, bytes: 0 },
  { count: 12, bytes: 200_000 },
];
/** Members notice a disk that hangs, and a disk that works again, within this time. */
const noticeMs = 9_000;

const isRefused = (outcome: CallOutcome<unknown>) =>
  outcome.kind !== 'ok' && outcome.text === errors.MemberStalled.message;

/** The log, the database or both hang on one, two or all members, for up to minutes. */
export async function hangingDisks(trial: TrialContext, leader: SimulatedNode): Promise<void> {
  const { cluster, client, random } = trial;
  const { scheduler, nodes } = cluster;
  const what = pick(random, ['log', 'database', 'disk'] as const);
  const order = chance(random, 0.5) ? [leader, ...trial.othersThan(leader)] : [...trial.othersThan(leader), leader];
  const victims = order.slice(0, pick(random, [1, 1, 1, 2, nodes.length]));
  const [victim, last] = [order[0], order.at(-1)] as [SimulatedNode, SimulatedNode];
  const isMinority = victims.length < nodes.length / 2;
  const text = `the ${what} hangs on ${victims.map((node) => node.name)}, and ${leader.name} led`;
  const [holder, waiter] = [await client.grant(last, 600), await client.grant(last, 600)];
  const held = await client.call(last, Lock, { name, lease: holder.id });
  const waiting = client.call(victim, Lock, { name, lease: waiter.id }, 300_000);
  await scheduler.delay(50);
  const untilMs = scheduler.nowMs + pick(random, [40_000, 40_000, 40_000, 150_000]);
  for (const { disk } of victims) Object.assign(disk, { stalledUntilMs: untilMs, stalledPathSuffix: suffixes[what] });
  cluster.count(`${what} hangs on ${isMinority ? 'a minority' : 'a majority'}`);
  const hasHungLeader = isMinority && victim === leader && what === 'log';
  const own = hasHungLeader ? writeSteadily(trial, victim) : [];
  const failures = await write(trial, last, isMinority);
  const unknown = (await own).filter((outcome) => outcome.kind !== 'ok' && !isRefused(outcome)).map(describeOutcome);
  trial.check('a leader whose log hangs applies or refuses a write', unknown.length === 0, `${text}: ${unknown}`);
  await checkHealth(trial, text);
  if (isMinority) {
    trial.check('no error beside a hanging disk', failures.length === 0, `${text}: ${failures}`);
    trial.check('a healthy leader', !victims.includes(await trial.leader()), text);
    if (held.kind === 'ok') await client.call(last, Unlock, { key: held.response.key });
    const first = await waiting;
    const locked = isRefused(first) ? await client.call(last, Lock, { name, lease: waiter.id }) : first;
    trial.check(
      'the lock moves on',
      locked.kind === 'ok' && scheduler.nowMs < untilMs,
      `${text}: ${describeOutcome(locked)}`,
    );
  }
  for (const node of nodes) {
    const kind = node.member?.serving.kind;
    const mustFail = what !== 'database' && (victims.includes(node) || !isMinority);
    if (mustFail) trial.check('no health with a hanging log', !(await isHealthy(trial, node)), `${text}: ${node.name}`);
    if (victims.length === nodes.length) trial.check('calls wait without another member', kind !== 'stalled', text);
    if (isMinority && !victims.includes(node)) trial.check('health beside a hanging disk', kind === 'serving', text);
  }
  await scheduler.delay(Math.max(0, untilMs - scheduler.nowMs) + noticeMs);
  for (const node of nodes) {
    node.disk.stalledPathSuffix = '';
    const isBack = (await isHealthy(trial, node)) && Number.isFinite(await client.put(node));
    trial.check('the member returns', isBack, `${text}: ${node.name} is ${node.member?.serving.kind}`);
  }
  for (const lease of [holder, waiter]) await client.revoke(last, lease);
}

/** Writes until the members must have noticed the trouble, and returns the errors. */
async function write(trial: TrialContext, node: SimulatedNode, isMinority: boolean): Promise<string[]> {
  const { cluster, client, random } = trial;
  const { count, bytes } = pick(random, loads);
  const puts: Promise<CallOutcome<unknown>>[] = [];
  for (let i = 0; i < (isMinority ? count : Math.min(count, 12)); i++) {
    puts.push(client.call(node, Put, { key, value: new Uint8Array(bytes) }));
    await cluster.scheduler.delay(3);
  }
  const later = await writeSteadily(trial, node);
  return [...(await Promise.all(puts)), ...later].filter(({ kind }) => kind !== 'ok').map(describeOutcome);
}

async function writeSteadily({ cluster, client }: TrialContext, node: SimulatedNode): Promise<CallOutcome<unknown>[]> {
  const puts: Promise<CallOutcome<unknown>>[] = [];
  for (let leftMs = noticeMs + 3_000; leftMs > 0; leftMs -= 500) {
    puts.push(client.call(node, Put, { key }));
    await cluster.scheduler.delay(500);
  }
  return Promise.all(puts);
}

async function isHealthy({ client }: TrialContext, node: SimulatedNode): Promise<boolean> {
  return (await client.call(node, Range, { key: utf8ToBytes('health') }, 1_000)).kind === 'ok';
}

async function checkHealth(trial: TrialContext, text: string): Promise<void> {
  for (const node of trial.cluster.nodes) {
    if (node.member?.serving.kind === 'stalled') {
      const outcome = await trial.client.call(node, Put, { key }, 100);
      trial.check('a stalled member refuses calls', isRefused(outcome), `${text}: ${node.name}`);
    }
    if (!(await isHealthy(trial, node))) continue;
    trial.check('a healthy member writes', Number.isFinite(await trial.client.put(node)), `${text}: ${node.name}`);
  }
}
