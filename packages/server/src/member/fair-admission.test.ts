import assert from 'node:assert/strict';
import { test } from 'node:test';
import { etcdserverpb, type Init, type Method, services } from '@quorate/api';
import { MemoryDisk, utf8ToBytes } from '@quorate/base';
import { createGrpcServer, type Peer } from '@quorate/transport';
import { makeConfig } from '../config/config.ts';
import { parseArguments } from '../config/parse.ts';
import { memberDeps } from '../testing/member-deps.ts';
import { Member } from './member.ts';

const { Put } = services.KV.methods;
const { LeaseGrant, LeaseRevoke } = services.Lease.methods;

test("another connection's put and the greedy connection's own lease requests overtake its large puts", async (t) => {
  const deps = memberDeps(new MemoryDisk());
  const member = await Member.open(deps, makeConfig(parseArguments([])));
  const server = createGrpcServer(deps, {});
  member.serveOn(server);
  t.after(() => member.stop());
  await member.start();
  const order: string[] = [];
  const call = async <Q, A>(peer: Peer, label: string, method: Method<Q, A>, request: Init<Q>) => {
    await server.local.unary(method.path, method.request.encode(method.request.create(request)), { peer });
    order.push(label);
  };
  const connect = (): Peer => ({ address: 'unix', secure: false, certificate: null });
  const greedy = connect();
  const key = utf8ToBytes('k');
  const large = etcdserverpb.PutRequest.create({ key, value: new Uint8Array(600_000) });
  await Promise.all([
    ...['1', '2', '3'].map((label) => call(greedy, label, Put, large)),
    call(greedy, 'own', Put, { key }),
    call(greedy, 'grant', LeaseGrant, { id: 1n, ttl: 60 }),
    call(greedy, 'revoke', LeaseRevoke, { id: 1n }),
    call(connect(), 'other', Put, { key }),
  ]);
  assert.deepEqual(order, ['1', 'grant', 'revoke', 'other', '2', '3', 'own']);
  assert.match(deps.metrics.expose(), /^quorate_admission_delay_seconds_count 3$/m);
});
