import assert from 'node:assert/strict';
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { checkOptionSlips, harmless, needsValue, type OptionCases, scratchDir } from '@quorate/harness';
import type {
  AddMemberOptions,
  CallOptions,
  ProposeOptions,
  RecoveryOptions,
  Replica,
  ReplicaOptions,
  TlsOptions,
} from '../library/api.ts';
import { settingsOf } from '../library/settings.ts';
import { withNodes } from '../library/testing/scripted-nodes.ts';
import { type SimulationOptions, simulateMachine } from './simulate-machine.ts';
import { recoverReplica, startReplica } from './start-replica.ts';
import { StoredList } from './testing/stored-list.ts';

const refusal = { code: 'replica/invalid-argument' };
const callCases: OptionCases<CallOptions> = { timeoutMs: harmless('number'), signal: harmless() };
const startCases: OptionCases<ReplicaOptions> = {
  id: needsValue('number', 'string'),
  peers: needsValue('object'),
  dataDir: needsValue('string'),
  machine: needsValue(),
  join: harmless('boolean'),
  cluster: harmless('string'),
  listen: harmless('string'),
  tls: needsValue(),
  codec: harmless(),
  commandBytesMax: harmless('number'),
  snapshotEvery: harmless('number'),
  electionMs: harmless('number'),
  compareStates: harmless('boolean'),
  chooseLeader: harmless('boolean'),
  leaderPriority: harmless('number'),
  logger: harmless(),
  quiet: harmless('boolean'),
  onFatal: harmless('function'),
  ...callCases,
};

const folder = scratchDir('slips');
const state = () => readdirSync(folder);
const valid = () => ({ id: 1, peers: { 1: '127.0.0.1:1' }, dataDir: join(folder, 'data'), machine: new StoredList() });

/** A real start takes 300 ms, so valid options give only their settings. */
async function start(options: ReplicaOptions): Promise<unknown> {
  try {
    return settingsOf(options);
  } catch {
    return await startReplica(options);
  }
}

test('a slip in any option of startReplica throws, or has the effect of the default', async () => {
  await checkOptionSlips({ cases: startCases, valid, call: start, refusal, state });
  await checkOptionSlips<TlsOptions>({
    cases: { certFile: needsValue('string'), keyFile: needsValue('string'), caFile: needsValue('string') },
    subject: 'tls',
    valid: () => ({ certFile: 'a', keyFile: 'b', caFile: 'c' }),
    call: (tls) => start({ ...valid(), tls }),
    ...{ refusal, state },
  });
});

test('a slip in any option of recoverReplica throws, or has the effect of the default', async () => {
  await checkOptionSlips<RecoveryOptions>({
    cases: { ...startCases, from: needsValue('string') },
    valid: () => ({ ...valid(), from: join(folder, 'missing') }),
    ...{ refusal, state },
    async call(options) {
      const error = await recoverReplica(options).catch((cause) => cause);
      if (error.code !== 'replica/storage') throw error;
      rmSync(options.dataDir, { recursive: true });
      return error.message;
    },
  });
});

test('a slip in any option of simulateMachine throws, or has the effect of the default', async () => {
  const stop = new Error('the simulation has begun');
  await checkOptionSlips<SimulationOptions<unknown, unknown, unknown>>({
    cases: {
      ...{ seed: needsValue('number'), machine: needsValue('function'), command: needsValue('function') },
      ...{ commands: harmless('number'), nodes: harmless('number'), codec: harmless() },
    },
    valid: () => ({ seed: 1, machine: () => new StoredList(), command: () => assert.fail(stop) }),
    call: (options) => simulateMachine(options).catch((error) => (error === stop ? error : Promise.reject(error))),
    ...{ refusal, state },
  });
});

type CallName = Exclude<keyof Replica, 'status' | 'metrics' | 'on' | symbol>;

test(
  'a slip in any option of any call of a node throws, or has the effect of the default',
  withNodes(1, async (nodes) => {
    const node = await nodes.start(1);
    await node.propose('first');
    /** A call that has valid options may still fail, for example because a node does not exist. */
    const check = <Options extends CallOptions>(
      cases: OptionCases<Options>,
      run: (options: Options) => Promise<unknown>,
    ) =>
      checkOptionSlips<Options>({
        cases,
        valid: () => ({}) as Options,
        refusal,
        state: () => {
          const { position, role, members } = node.status();
          return { position, role, members };
        },
        call: (options) =>
          run(options).then(
            () => 'done',
            (error) => (error.code === refusal.code ? Promise.reject(error) : error.code),
          ),
      });
    const calls: Record<CallName, () => Promise<void>> = {
      propose: () =>
        check<ProposeOptions>({ clientId: harmless('string'), sequence: harmless('number'), ...callCases }, (options) =>
          node.propose('a', options),
        ),
      read: () => check(callCases, (options) => node.read(() => {}, options)),
      addMember: () =>
        check<AddMemberOptions>({ learner: harmless('boolean'), ...callCases }, (options) =>
          node.addMember(1, 'other:1', options),
        ),
      removeMember: () => check(callCases, (options) => node.removeMember(2, options)),
      transferLeadership: () => check(callCases, (options) => node.transferLeadership(1, options)),
      backup: () => check(callCases, (options) => node.backup('/backup', options)),
      // The first valid call stops the node, so this call comes last.
      stop: () => check(callCases, (options) => node.stop(options)),
    };
    for (const run of Object.values(calls)) await run();
  }),
);
