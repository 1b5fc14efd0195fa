import { test } from 'node:test';
import { launch, prepareServer, serverProgram, skipWithout } from '@quorate/harness';
import { checkServer } from './testing/check-server.ts';
import { ofEtcd, ofEtcdByJson } from './testing/differences.ts';

const skip = skipWithout(serverProgram('etcd37'));

test('etcd 3.7 serves the callers that the table permits, except for the named differences', { skip }, async (t) => {
  const etcd = await launch(await prepareServer('etcd37', { extraArgs: ['--bcrypt-cost=4', '--unsafe-no-fsync'] }));
  t.after(() => etcd.kill());
  // etcd checks a stream only at its start.
  await checkServer(t, etcd.endpoint, { byGrpc: ofEtcd, byJson: ofEtcdByJson, checksOpenCalls: false });
});
