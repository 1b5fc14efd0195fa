import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type Logger, MemoryDisk, silentLogger } from '@quorate/base';
import { instanceText } from '@quorate/storage';
import { makeConfig } from '../../config/config.ts';
import { parseArguments } from '../../config/parse.ts';
import { Member } from '../../member/member.ts';
import { noPeerClient } from '../../replica/peer-network.ts';
import { until } from '../../testing/local-cluster.ts';
import { clusterFlag } from '../../testing/machine.ts';
import { memberDeps } from '../../testing/member-deps.ts';
import { encodeInstanceMessage } from './instance-protocol.ts';

const timeout = 20_000;
const formerInstance = { origin: 'founded', id: 'a'.repeat(16) } as const;
const formerUrl = 'http://localhost:2390';

/** Starts a wiped founder whose log is slow, beside a member that has joined its former cluster. */
async function startWipedFounder(t: TestContext, hasCaughtUp: boolean, ...flags: string[]) {
  let slowLog: Promise<void> | undefined;
  const disk = new MemoryDisk({ settle: (_operation, path) => (path.endsWith('.wal') ? slowLog : undefined) });
  const warnings: string[] = [];
  const logger: Logger = { ...silentLogger, warn: (message) => void warnings.push(message) };
  let questions = 0;
  const instance = async (url: string): Promise<string | undefined> => {
    if (url !== formerUrl) return undefined;
    questions++;
    const progress = { hasCaughtUp, appliedIndex: 7, revision: 2, log: 'unknown', objects: false } as const;
    const sender = { clusterId: founder.clusterId, memberId: 2n, instance: formerInstance };
    return encodeInstanceMessage({ ...sender, ...progress, standing: 'confirmed' });
  };
  const words = ['--name=m1', '--heartbeat-interval=1', '--election-timeout=10', ...flags];
  const config = makeConfig(parseArguments(words));
  const founder = await Member.open({ ...memberDeps(disk), logger, peerClient: { ...noPeerClient, instance } }, config);
  let finishWrites = () => {};
  slowLog = new Promise((resolve) => {
    finishWrites = resolve;
  });
  t.after(() => founder.stop());
  const knock = () =>
    founder.peerRequestHandler.instance.check(instanceText(formerInstance), { id: 2n, urls: [formerUrl] });
  // The start of a member without a majority fails when the member stops.
  const started = founder.start().catch(() => {});
  await until(() => knock() === 'admitted' || questions > 10 || t.signal.aborted).finally(finishWrites);
  return { started, knock, warnings };
}

test('a wiped member that founds a cluster alone does not take the id of its former cluster', {
  timeout,
}, async (t) => {
  const { started, knock, warnings } = await startWipedFounder(t, true);
  await started;
  assert.notEqual(knock(), 'admitted');
  const isReported = () => warnings.some((warning) => warning.includes('another history'));
  await until(() => (knock() === 'refused' && isReported()) || t.signal.aborted);
});

test('a wiped founder takes the id of an unlisted member only if that has a majority', { timeout }, async (t) => {
  assert.equal((await startWipedFounder(t, false, clusterFlag)).knock(), 'later');
  assert.equal((await startWipedFounder(t, true, clusterFlag)).knock(), 'admitted');
});
