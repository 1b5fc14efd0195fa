// Ten clients repeat a request that the server refuses, without a pause.
import { etcdserverpb, type Init, type Method, services } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import type { GrpcClient } from '@quorate/transport';
import { call, type Metadata, openStream } from './calls.ts';
import type { Case, Figure } from './cases.ts';
import { connect } from './loads.ts';
import type { Server } from './servers.ts';

const { KV, Lease, Auth } = services;
const { Watch } = services.Watch.methods;
const key = utf8ToBytes('key');
const loopMs = 3000;
const needsLeader: Metadata = [['hasleader', 'true']];

/** Makes one request, and resolves with whether the server has refused it. */
type Attempt = (client: GrpcClient) => Promise<boolean>;

const failingCall =
  <Q, A>(method: Method<Q, A>, request: Init<Q>, metadata?: Metadata): Attempt =>
  (client) =>
    call(client, method, request, metadata).then(
      () => false,
      () => true,
    );

const refusedStream =
  <Q, A>(method: Method<Q, A>, request: Init<Q>, isRefusal: (response: A) => boolean, metadata?: Metadata): Attempt =>
  (client) =>
    new Promise((resolve) => {
      const { stream, send } = openStream(client, method, (one) => isRefusal(one) && stream.cancel(), metadata);
      stream.onEnd(() => resolve(true));
      send(request);
    });

const refusedWatch = (startRevision: number, metadata?: Metadata): Attempt => {
  const createRequest = etcdserverpb.WatchCreateRequest.create({ key, startRevision });
  return refusedStream(Watch, { createRequest }, ({ canceled }) => canceled, metadata);
};

async function measureLoops(server: Server, loops: Record<string, Attempt>): Promise<Figure[]> {
  const clients = Array.from({ length: 10 }, () => connect(server.port));
  const repeat = async (attempt: Attempt, forMs: number) => {
    let count = 0;
    const endMs = performance.now() + forMs;
    const loop = async (client: GrpcClient) => {
      for (; performance.now() < endMs; count++) if (!(await attempt(client))) throw new Error('no refusal');
    };
    await Promise.all(clients.map(loop));
    return count;
  };
  const figures: Figure[] = [];
  for (const [name, attempt] of Object.entries(loops)) {
    await repeat(attempt, loopMs / 2);
    const [startMs, before] = [performance.now(), server.usage()];
    const count = await repeat(attempt, loopMs);
    const cpuMs = server.usage().cpuMs - before.cpuMs;
    figures.push(
      { name: `${name}: load`, unit: '% of a core', value: (100 * cpuMs) / (performance.now() - startMs) },
      { name: `${name}: one refusal`, unit: 'µs', value: (1000 * cpuMs) / count },
    );
  }
  for (const client of clients) client.close();
  return figures;
}

async function withoutUsers(server: Server): Promise<Figure[]> {
  const client = connect(server.port);
  for (let i = 0; i < 10; i++) await call(client, KV.methods.Put, { key });
  await call(client, KV.methods.Compact, { revision: 10 });
  client.close();
  const id = 7n;
  return measureLoops(server, {
    'compacted range': failingCall(KV.methods.Range, { key, revision: 2 }),
    'no lease, renewal': refusedStream(Lease.methods.LeaseKeepAlive, { id }, ({ ttl }) => ttl === 0),
    'no lease, TTL': async (one) => (await call(one, Lease.methods.LeaseTimeToLive, { id })).ttl === -1,
    'no lease, put': failingCall(KV.methods.Put, { key, lease: id }),
    'compacted watch': refusedWatch(2),
  });
}

async function withUsers(server: Server): Promise<Figure[]> {
  const client = connect(server.port);
  const password = 'password';
  for (const name of ['root', 'nobody']) await call(client, Auth.methods.UserAdd, { name, password });
  await call(client, Auth.methods.UserGrantRole, { user: 'root', role: 'root' });
  await call(client, Auth.methods.AuthEnable, {});
  const { token } = await call(client, Auth.methods.Authenticate, { name: 'nobody', password });
  client.close();
  const invalid: Metadata = [['token', 'expired.1']];
  return measureLoops(server, {
    'invalid token, get': failingCall(KV.methods.Range, { key }, invalid),
    'invalid token, watch': refusedWatch(0, invalid),
    'denied watch': refusedWatch(0, [['token', token]]),
    'denied put': failingCall(KV.methods.Put, { key }, [['token', token]]),
    'wrong password': failingCall(Auth.methods.Authenticate, { name: 'nobody', password: 'wrong' }),
  });
}

export const refusalCases: readonly Case[] = [
  { name: 'refused-requests', meaning: 'ten clients repeat a refused request without a pause', run: withoutUsers },
  { name: 'refused-users', meaning: 'the same with authentication', run: withUsers },
  {
    name: 'refused-no-leader',
    meaning: 'the same at a member that has lost its majority',
    async runCluster({ members }) {
      const [first, second, last] = members as [Server, Server, Server];
      await Promise.all([first.stop(), second.stop()]);
      const client = connect(last.port);
      const get = failingCall(KV.methods.Range, { key, serializable: true }, needsLeader);
      while (!(await get(client)));
      client.close();
      return measureLoops(last, { 'no leader, get': get, 'no leader, watch': refusedWatch(0, needsLeader) });
    },
  },
];
