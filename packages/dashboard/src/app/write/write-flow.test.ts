import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GatewayError, noResponse } from '../../gateway/errors.ts';
import { conflict, type Write, WriteFlow, type WriteState } from './write-flow.ts';

interface Cluster {
  value: string;
  writes: number;
}

interface Case {
  readonly before?: (cluster: Cluster) => void;
  readonly write: (cluster: Cluster) => unknown;
  readonly expected: string;
  readonly afterCheck?: string;
}

const fail = (error: unknown): never => {
  throw error;
};
const apply = (cluster: Cluster): void => {
  cluster.value = 'mine';
};
const denial = new GatewayError('etcdserver: permission denied', 7);

const cases: Readonly<Record<string, Case>> = {
  'a write that succeeds is done': { write: apply, expected: 'done after 1' },
  'a changed subject gets a new question and no write': {
    before: (cluster) => Object.assign(cluster, { value: 'theirs' }),
    write: apply,
    expected: 'changed to theirs after 0',
  },
  'a failed condition gets a new question': {
    write: (cluster) => Object.assign(cluster, { value: 'theirs' }) && conflict,
    expected: 'changed to theirs after 1',
  },
  'a conflict with the first attempt of the same write is done': {
    write: (cluster) => apply(cluster) ?? conflict,
    expected: 'done after 1',
  },
  'an error of the cluster is a refusal': { write: () => fail(denial), expected: 'refused after 1' },
  'a lost response is unknown until a check finds the result': {
    write: (cluster) => apply(cluster) ?? fail(noResponse()),
    expected: 'unknown after 1',
    afterCheck: 'done after 1',
  },
  'a lost request is asked again, and never repeated unasked': {
    write: () => fail(noResponse()),
    expected: 'unknown after 1',
    afterCheck: 'notApplied to old after 1',
  },
};

const describe = (state: WriteState<string, Write>, { writes }: Cluster): string =>
  `${state.status === 'asking' ? `${state.reason} to ${state.subject}` : state.status} after ${writes}`;

async function flowOn(cluster: Cluster, write: Case['write']) {
  const flow = new WriteFlow<string>({ read: async () => cluster.value, identify: (value) => value });
  await flow.open();
  const sent: Write = {
    write: async () => ++cluster.writes && write(cluster),
    isApplied: async () => cluster.value === 'mine',
    notice: '',
  };
  return { flow, send: () => flow.send(sent) };
}

for (const [name, { before, write, expected, afterCheck = expected }] of Object.entries(cases))
  test(name, async () => {
    const cluster = { value: 'old', writes: 0 };
    const { flow, send } = await flowOn(cluster, write);
    before?.(cluster);
    await Promise.all([send(), send()]);
    assert.equal(describe(flow.state.value, cluster), expected);
    await flow.check();
    assert.equal(describe(flow.state.value, cluster), afterCheck);
  });

test('a result that was there before does not hide a refusal', async () => {
  const { flow, send } = await flowOn({ value: 'mine', writes: 0 }, () => fail(denial));
  await send();
  assert.equal(flow.state.value.status, 'refused');
});
