import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type etcdserverpb, services } from '@quorate/api';
import { callChecks } from '../checkers/calls.ts';
import { completedOperations, hasChanged, isRead, isSerializable } from '../checkers/operations.ts';
import { drawScenario } from '../faults/draw-scenario.ts';
import type { KeyValueRequest } from '../history/history.ts';
import { makeSimulationDeps } from '../node/simulation-deps.ts';
import { type RunResult, runScenario } from '../run.ts';
import type { Scenario } from '../scenario.ts';
import { defaultScenario } from '../scenario-file.ts';
import { withAllRequests } from './draw-all-requests.ts';
import { type RequestKind, requestKinds } from './request-kinds.ts';

const table: Readonly<Record<string, Readonly<Record<string, RequestKind>>>> = requestKinds;
const methods = Object.entries(services).flatMap(([service, { methods: own }]) =>
  Object.entries(own).map(([name, { path }]) => ({ path: path as string, kind: table[service]?.[name] })),
);

const base: Scenario = withAllRequests({
  ...defaultScenario(3),
  seed: 1,
  members: 3,
  rotateMembers: true,
  watchers: 1,
  flags: Array.from({ length: 3 }, () => ['--heartbeat-interval=50', '--election-timeout=500']),
});

/** Each member is cut off in turn, while the clients still reach it and the other members accept writes. */
const withPartitions: Scenario = {
  ...base,
  clients: 6,
  operations: 400,
  shortTimeouts: true,
  watchLimits: base.watchLimits.map((limits) => ({ ...limits, changesPerStepMax: 1, revisionBytesMax: 1_000_000 })),
  faults: [0, 1, 2].map((node) => ({
    atMs: 300 + 900 * node,
    kind: 'partition',
    nodes: [node],
    how: 'drop',
    forMs: 700,
  })),
};

/** A cluster accepts a change of its membership only when its members have been connected for five seconds. */
const withAdministration: Scenario = {
  ...base,
  hasUsers: true,
  leaseClients: 2,
  operations: 100,
  thinkMs: 100,
  faults: [
    { atMs: 200, kind: 'invalidate-tokens', isNewUser: false },
    { atMs: 400, kind: 'permission', isAllowed: true },
    { atMs: 600, kind: 'compact', node: 0, revisionsBack: 2 },
    { atMs: 800, kind: 'defragment', node: 1 },
    { atMs: 1_000, kind: 'save-snapshot', node: 2, pauseMs: 0 },
    { atMs: 5_000, kind: 'replace', node: 2, asLearner: true, restartsRemoved: false },
  ],
};

const results = new Map<Scenario, Promise<RunResult>>();

function resultOf(scenario: Scenario): Promise<RunResult> {
  const result = results.get(scenario) ?? runScenario(scenario, makeSimulationDeps());
  results.set(scenario, result);
  return result;
}

const bothResults = async (): Promise<RunResult[]> => [
  await resultOf(withPartitions),
  await resultOf(withAdministration),
];

function depthOf({ success, failure }: etcdserverpb.TxnRequest): number {
  return 1 + Math.max(0, ...[...success, ...failure].map(({ requestTxn }) => (requestTxn ? depthOf(requestTxn) : 0)));
}

test('each method of the API has a checker, or a reason why the simulator omits it', () => {
  for (const { path, kind } of methods) {
    assert.ok(kind !== undefined, `request-kinds.ts lacks ${path}`);
    if ('omittedBecause' in kind) continue;
    assert.notEqual(kind.checkers.length, 0, path);
    assert.equal(kind.checkers.includes('calls'), callChecks.has(path), path);
  }
});

test('about half of the seeds draw all kinds of requests', () => {
  const count = Array.from({ length: 40 }, (_, seed) => drawScenario(seed)).filter((one) => one.hasAllRequests).length;
  assert.ok(count >= 10 && count <= 30, `${count} of 40`);
});

test('members return correct results for all kinds of requests while one of them is cut off', async () => {
  const { violations, history } = await resultOf(withPartitions);
  assert.deepEqual(violations, []);
  const isLinearizableRead = (request: KeyValueRequest) => isRead(request) && !isSerializable(request);
  const refused = history.operations.filter(
    ({ request, outcome }) => request.method === 'txn' && isLinearizableRead(request) && outcome.kind === 'unknown',
  );
  assert.ok(refused.length >= 3, 'transactions that only read have reached a member without a quorum');
});

test('members return correct results for all kinds of requests beside the work of an administrator', async () => {
  assert.deepEqual((await resultOf(withAdministration)).violations, []);
});

test('clients receive a response from each method that has a checker, and from no other method', async () => {
  const answered = new Set((await bothResults()).flatMap(({ answeredMethods }) => [...answeredMethods]));
  const checked = methods.filter(({ kind }) => kind !== undefined && 'checkers' in kind).map(({ path }) => path);
  assert.deepEqual([...answered].sort(), checked.sort());
});

test('clients receive responses to each form of transaction, of RangeStream and of election call', async () => {
  const seen = new Set<string>();
  for (const { history, calls } of await bothResults()) {
    for (const { operation, response } of completedOperations(history.operations)) {
      const { request } = operation;
      const consistency = isSerializable(request) ? 'serializable' : 'linearizable';
      if (response.method === 'range' && (response.parts?.length ?? 0) > 1) seen.add(`${consistency} long stream`);
      if (request.method !== 'txn') continue;
      if (isRead(request)) seen.add(`${consistency} transaction`);
      else seen.add(`depth ${depthOf(request.message)} ${hasChanged(response) ? 'with' : 'without'} changes`);
    }
    for (const { error } of calls) seen.add(error ?? '');
  }
  const forms = [
    ...['serializable', 'linearizable'].flatMap((name) => [`${name} transaction`, `${name} long stream`]),
    ...[1, 2, 3].flatMap((depth) => [`depth ${depth} with changes`, `depth ${depth} without changes`]),
    'election: not leader',
  ];
  assert.deepEqual(
    forms.filter((form) => !seen.has(form)),
    [],
  );
});
