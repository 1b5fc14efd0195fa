import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { authpb, services } from '@quorate/api';
import { silentLogger, utf8ToBytes } from '@quorate/base';
import { NodeClock, NodeRandom } from '@quorate/base/node';
import { launch, prepareServer } from '@quorate/harness';
import { createGrpcClient } from '@quorate/transport/node';
import { connectGrpc } from './testing/connections.ts';
import { keys, watch } from './testing/requests.ts';
import { password, permission, Users } from './testing/users.ts';

const Auth = services.Auth.methods;
const { Watch } = services.Watch.methods;
const [watchers, changes, stallMsMax] = [100_000, 1000, 50];
const skip = process.platform !== 'linux' && 'needs the processor time of a thread';

/** Makes seven changes, none of which takes anything from the watchers, although two concern their role. */
function changesOf(users: Users, name: string): (() => Promise<unknown>)[] {
  const perm = permission(authpb.PermissionType.READ, `app/${name}`);
  return [
    () => users.asRoot(Auth.UserAdd, { name, password }),
    () => users.asRoot(Auth.UserGrantRole, { user: name, role: 'read' }),
    () => users.asRoot(Auth.RoleGrantPermission, { name: 'read', perm }),
    () => users.asRoot(Auth.UserChangePassword, { name, password }),
    () => users.asRoot(Auth.RoleRevokePermission, { role: 'read', ...keys(`app/${name}`) }),
    () => users.asRoot(Auth.UserRevokeRole, { name, role: 'read' }),
    () => users.asRoot(Auth.UserDelete, { name }),
  ];
}

for (const streams of [1, 10_000]) {
  test(`changes of other users neither end ${watchers} watchers on ${streams} streams, nor stall the member`, {
    skip,
  }, async (t) => {
    const server = await launch(await prepareServer('quorate', { extraArgs: ['--bcrypt-cost=4'] }));
    const deps = { clock: new NodeClock(), random: new NodeRandom(), logger: silentLogger };
    const clients = Array.from({ length: 100 }, () => createGrpcClient(deps, { address: server.endpoint }));
    const ofRoot = connectGrpc(server.endpoint);
    t.after(() => {
      for (const client of [ofRoot, ...clients]) client.close();
      return server.kill();
    });
    const users = new Users(ofRoot);
    await users.create();
    const ended: string[] = [];
    let [responses, onResponse] = [0, () => {}];
    const received = (count: number) =>
      new Promise<void>((resolve) => {
        onResponse = () => (responses >= count || ended.length > 0) && resolve();
        onResponse();
      });
    for (let i = 0; i < streams; i++) {
      const stream =
        clients[i % clients.length]?.stream(Watch.path, { metadata: [['token', users.tokenOf('reader') ?? '']] }) ??
        assert.fail();
      stream.onEnd(({ message }) => {
        ended.push(message);
        onResponse();
      });
      stream.onMessage((bytes) => {
        const { canceled, cancelReason } = Watch.response.decode(bytes);
        if (canceled) ended.push(cancelReason);
        responses++;
        onResponse();
      });
      const request = Watch.request.encode(Watch.request.create(watch(keys('app/a'))));
      for (let k = 0; k < watchers / streams; k++) stream.write(request);
    }
    await received(watchers);

    // The member's main thread runs nothing but the change and its background work, so their sum bounds each stall.
    const { pid } = server.child;
    const processorMs = () => Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'utf8'), 10) / 1e6;
    const costsMs: number[] = [];
    while (costsMs.length < changes) {
      for (const change of changesOf(users, `guest${costsMs.length}`)) {
        const beforeMs = processorMs();
        await change();
        costsMs.push(processorMs() - beforeMs);
      }
    }
    await users.asRoot(services.KV.methods.Put, { key: utf8ToBytes('app/a') });
    await received(2 * watchers);
    const [meanMs, longestMs] = [costsMs.reduce((a, b) => a + b) / costsMs.length, Math.max(...costsMs)];
    console.log(`${streams} streams: a change takes ${meanMs.toFixed(2)} ms, and at most ${longestMs.toFixed(1)} ms`);
    assert.deepEqual([ended, responses], [[], 2 * watchers]);
    assert.ok(longestMs < stallMsMax, `a change has taken ${longestMs} ms`);
  });
}
