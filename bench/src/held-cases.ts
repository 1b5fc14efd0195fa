// Checks that the cost of a request does not grow with what other clients hold.
import { once } from 'node:events';
import { connect as connectSocket } from 'node:net';
import { authpb, etcdserverpb as pb } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import type { GrpcClient } from '@quorate/transport';
import type { Case, Figure } from './cases.ts';
import { connect, runCalls } from './loads.ts';
import { type Server, startServer } from './servers.ts';

const requests = 40_000;
const inFlight = 100;
const login = pb.AuthenticateRequest.encode(pb.AuthenticateRequest.create({ name: 'root', password: 'secret' }));
const keyOf = (i: number): Uint8Array => utf8ToBytes(`key/${i}`);

/** A connection of the user root. */
class Caller {
  readonly client: GrpcClient;
  private token: string | undefined;

  constructor(port: number) {
    this.client = connect(port);
  }

  get options() {
    return this.token === undefined ? {} : { metadata: [['token', this.token]] as const };
  }

  repeat(count: number, method: string, request: (i: number) => Uint8Array): Promise<void> {
    return runCalls(count, inFlight, (i, done) =>
      this.client.unaryCallback(`/etcdserverpb.${method}`, request(i), this.options, done),
    );
  }

  async enableAuthentication(): Promise<void> {
    const [name, password] = ['root', 'secret'];
    const send = (method: string, request: Uint8Array) => this.client.unary(`/etcdserverpb.Auth/${method}`, request);
    await send('UserAdd', pb.AuthUserAddRequest.encode(pb.AuthUserAddRequest.create({ name, password })));
    const grant = pb.AuthUserGrantRoleRequest.create({ user: name, role: name });
    await send('UserGrantRole', pb.AuthUserGrantRoleRequest.encode(grant));
    await send('AuthEnable', new Uint8Array());
    this.token = pb.AuthenticateResponse.decode(await send('Authenticate', login)).token;
  }
}

/** Creates what other clients hold. The end of the server releases it. */
type Hold = (caller: Caller, server: Server) => Promise<void>;

async function holdWatches({ client, options }: Caller): Promise<void> {
  for (let first = 0; first < 100_000; first += 1000) {
    const stream = client.stream('/etcdserverpb.Watch/Watch', options);
    await new Promise<void>((resolve, reject) => {
      let created = 0;
      stream.onMessage(() => ++created === 1000 && resolve());
      stream.onEnd(({ message }) => reject(new Error(message)));
      for (let i = first; i < first + 1000; i++) {
        const range = { key: utf8ToBytes(`key/${i}/`), ...(i % 2 === 0 && { rangeEnd: utf8ToBytes(`key/${i}0`) }) };
        stream.write(
          pb.WatchRequest.encode(pb.WatchRequest.create({ createRequest: pb.WatchCreateRequest.create(range) })),
        );
      }
    });
  }
}

async function holdConnections(_: Caller, { port }: Server): Promise<void> {
  const emptySettings = Buffer.of(0, 0, 0, 4, 0, 0, 0, 0, 0);
  const preface = Buffer.concat([Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'), emptySettings]);
  for (let i = 0; i < 10_000; i++) {
    const socket = connectSocket(port, '127.0.0.1').on('error', () => {});
    socket.write(preface);
    await once(socket, 'data');
    socket.unref();
  }
}

const lease = pb.LeaseGrantRequest.encode(pb.LeaseGrantRequest.create({ ttl: 3600 }));
const userOf = (i: number): Uint8Array =>
  pb.AuthUserAddRequest.encode(
    pb.AuthUserAddRequest.create({ name: `user-${i}`, options: authpb.UserAddOptions.create({ noPassword: true }) }),
  );

const holds: Readonly<Record<string, Hold>> = {
  tokens: (caller) => caller.repeat(100_000, 'Auth/Authenticate', () => login),
  leases: (caller) => caller.repeat(100_000, 'Lease/LeaseGrant', () => lease),
  watches: holdWatches,
  users: (caller) => caller.repeat(10_000, 'Auth/UserAdd', userOf),
  connections: holdConnections,
};

const value = new Uint8Array(256);
const calls = {
  Put: (i: number) => pb.PutRequest.encode(pb.PutRequest.create({ key: keyOf(i % 1000), value })),
  Range: (i: number) => pb.RangeRequest.encode(pb.RangeRequest.create({ key: keyOf(i % 1000) })),
};

/** Returns the processor time of a put and of a get, each after a warm-up. */
async function measure(name: string, caller: Caller, server: Server): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const [method, request] of Object.entries(calls)) {
    await caller.repeat(2 * requests, `KV/${method}`, request);
    const beforeMs = server.usage().cpuMs;
    await caller.repeat(requests, `KV/${method}`, request);
    const microseconds = ((server.usage().cpuMs - beforeMs) * 1000) / requests;
    figures.push({ name: `${name} ${method === 'Put' ? 'put' : 'get'} cpu`, value: microseconds, unit: 'µs' });
  }
  return figures;
}

export const heldCases: readonly Case[] = Object.entries(holds).map(([kind, hold]) => ({
  name: `held-${kind}`,
  meaning: `the processor time of a put and a get, alone and beside many ${kind}`,
  async runKind(serverKind) {
    const server = await startServer(serverKind, {
      isSecure: false,
      flags: ['--bcrypt-cost=4', '--auth-token-ttl=3600'],
    });
    const caller = new Caller(server.port);
    try {
      await caller.enableAuthentication();
      const alone = await measure(`held-${kind} alone`, caller, server);
      await hold(caller, server);
      return [...alone, ...(await measure(`held-${kind} beside`, caller, server))];
    } finally {
      caller.client.close();
      await server.stop();
    }
  },
}));
