import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { type Init, type Method, services } from '@quorate/api';
import { delay, silentLogger, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { NodeClock } from '@quorate/base/node';
import { Cancellation, createGrpcServer, type GrpcServer, GrpcStatusError } from '@quorate/transport';
import type { Member } from '../member/member.ts';
import { LocalCluster } from './local-cluster.ts';

const clock = new NodeClock();

/** Calls the services of a member as a client does. Its queue has the name `q`. */
export class Client {
  readonly server: GrpcServer;
  metadata: [string, string][] = [];

  constructor(member: Member) {
    this.server = createGrpcServer({ clock, logger: silentLogger }, {});
    member.serveOn(this.server);
  }

  async call<Q extends object, A extends object>(
    method: Method<Q, A>,
    request: Init<Q>,
    cancellation = new Cancellation(),
  ): Promise<A> {
    const bytes = method.request.encode(method.request.create(request));
    return method.response.decode(
      await this.server.local.unary(method.path, bytes, { cancellation, metadata: this.metadata }),
    );
  }

  async lease(id: bigint): Promise<void> {
    await this.call(services.Lease.methods.LeaseGrant, { id, ttl: 600 });
  }

  async keys(): Promise<string[]> {
    const all = { key: utf8ToBytes('q/'), rangeEnd: utf8ToBytes('q0') };
    const { kvs } = await this.call(services.KV.methods.Range, all);
    return kvs.map(({ key }) => utf8FromBytes(key));
  }

  /** Resolves when the queue has this number of keys. */
  async queued(count: number): Promise<void> {
    while ((await this.keys()).length !== count) await delay(clock, 2);
  }
}

export async function start(
  t: TestContext,
  names = ['a'],
  peers: Partial<LocalCluster['peerVersion']> = {},
): Promise<{ cluster: LocalCluster; clients: Client[] }> {
  const cluster = new LocalCluster(names, ['--bcrypt-cost=4']);
  cluster.peerVersion = { ...cluster.peerVersion, ...peers };
  await cluster.start();
  const clients = cluster.members.map((member) => new Client(member));
  t.after(async () => {
    for (const { server } of clients) server.close();
    await cluster.stop();
  });
  return { cluster, clients };
}

/** Starts a single member with these leases, and returns its client. */
export async function startWithLeases(t: TestContext, ...ids: bigint[]): Promise<Client> {
  const [client] = (await start(t)).clients as [Client];
  for (const id of ids) await client.lease(id);
  return client;
}

export async function errorOf(promise: Promise<unknown>): Promise<string> {
  const error = await promise.then(
    () => assert.fail('the call has succeeded'),
    (reason: unknown) => reason,
  );
  assert.ok(error instanceof GrpcStatusError);
  return error.message;
}
