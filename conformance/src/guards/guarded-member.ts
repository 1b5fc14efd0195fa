import { services } from '@quorate/api';
import { type Client, connect } from '@quorate/client';
import { freePort, launch, prepareServer, type RunningServer, type ServerKind } from '@quorate/harness';
import { MEBIBYTE } from '../maintenance/memory.ts';
import { DATA, fill, inParallel, keyAt, LARGE_VALUES, SMALL_VALUES, TENANT } from './data.ts';
import type { MemoryCap } from './memory-cap.ts';
import { OrdinaryClient } from './ordinary-client.ts';

const PASSWORD = 'password';
const ORDINARY = 'ordinary/';
const LARGE_VALUE_BYTES = 500_000;
const SMALL_VALUE_BYTES = 100;
const LEASE_TTL_SECONDS = 86_400;
const ADMIN_TIMEOUT_MS = 60_000;
/** The suite compacts when the requests have added this much, so that a long run stays below the quota. */
const HISTORY_BYTES_MAX = 512 * MEBIBYTE;
const FLAGS = ['--bcrypt-cost=4', '--enable-pprof', '--auto-tls', `--quota-backend-bytes=${8192 * MEBIBYTE}`];
const { LeaseGrant, LeaseLeases, LeaseRevoke } = services.Lease.methods;

export interface DataSize {
  readonly largeValues: number;
  readonly smallValues: number;
  /** The ids of the leases count from 1. */
  readonly leases: number;
}

const connectAs = (server: RunningServer, user: string): Client =>
  connect(server.endpoint, { credentials: { user, password: PASSWORD }, timeoutMs: ADMIN_TIMEOUT_MS });

async function writeData(client: Client, size: DataSize): Promise<void> {
  await fill(client, LARGE_VALUES, size.largeValues, LARGE_VALUE_BYTES);
  await fill(client, SMALL_VALUES, size.smallValues, SMALL_VALUE_BYTES);
  await inParallel(size.leases, 64, async (index) => {
    const id = BigInt(index + 1);
    await client.call(LeaseGrant, LeaseGrant.request.create({ id, ttl: LEASE_TTL_SECONDS }));
    await client.put(keyAt(`${DATA}leased/`, index), 'leased', { lease: id });
  });
}

async function enableAuthentication({ auth }: Client): Promise<void> {
  for (const name of ['root', 'tenant', 'ordinary']) {
    await auth.addUser(name, PASSWORD);
    await auth.addRole(name);
    await auth.grantRole(name, name);
  }
  await auth.grantPermission('tenant', 'read', { prefix: DATA });
  await auth.grantPermission('tenant', 'readWrite', { prefix: TENANT });
  await auth.grantPermission('ordinary', 'readWrite', { prefix: ORDINARY });
  await auth.enable();
}

/** A member with data and authentication, and the ordinary client that measures it. */
export class GuardedMember {
  readonly size: DataSize;
  /** A member serves HTTP/2 requests that are not gRPC only with TLS. */
  readonly tlsPort: number;
  server: RunningServer;
  root!: Client;
  ordinary!: OrdinaryClient;
  /** The oldest revision that is not compacted. */
  oldestRevision = 1;

  private constructor(server: RunningServer, tlsPort: number, size: DataSize) {
    this.tlsPort = tlsPort;
    this.server = server;
    this.size = size;
  }

  static async start(kind: ServerKind, cap: MemoryCap, size: DataSize): Promise<GuardedMember> {
    const [clientPort, tlsPort] = [await freePort(), await freePort()];
    const urls = `--listen-client-urls=http://127.0.0.1:${clientPort},https://127.0.0.1:${tlsPort}`;
    const server = await launch(cap.applyTo(await prepareServer(kind, { clientPort, extraArgs: [...FLAGS, urls] })));
    const client = connect(server.endpoint, { timeoutMs: ADMIN_TIMEOUT_MS });
    try {
      await writeData(client, size);
      await enableAuthentication(client);
      const member = new GuardedMember(server, tlsPort, size);
      await member.connect();
      return member;
    } catch (error) {
      await server.kill();
      throw error;
    } finally {
      await client.close();
    }
  }

  /** Returns a new token of the restricted user. */
  async tenantToken(): Promise<string> {
    const request = { name: 'tenant', password: PASSWORD };
    return (await this.server.post<{ token: string }>('auth/authenticate', request)).token;
  }

  /** Removes the keys and leases that the restricted user has created. */
  async removeTenantData(): Promise<void> {
    const { root, size } = this;
    const { revision } = await root.delete({ prefix: TENANT });
    const { leases } = await root.call(LeaseLeases, {});
    const added = leases.filter(({ id }) => id < 1 || id > size.leases);
    // A lease may expire before its revocation.
    await inParallel(added.length, 256, (index) => root.call(LeaseRevoke, added[index] ?? { id: 0n }).catch(() => {}));
    const usedBytes = (await root.maintenance.status()).databaseBytesInUse;
    if (usedBytes < size.largeValues * LARGE_VALUE_BYTES + HISTORY_BYTES_MAX) return;
    await root.compact(revision, { physical: true });
    this.oldestRevision = revision;
  }

  async restart(): Promise<void> {
    await this.close();
    this.server = await launch(this.server.options);
    await this.connect();
  }

  async close(): Promise<void> {
    await Promise.all([this.ordinary.stop(), this.root.close(), this.server.kill()]);
  }

  private async connect(): Promise<void> {
    const { endpoint, child } = this.server;
    const credentials = { user: 'ordinary', password: PASSWORD };
    this.root = connectAs(this.server, 'root');
    this.ordinary = new OrdinaryClient({ endpoint, pid: child.pid, credentials, key: `${ORDINARY}key` });
    // The first measurement includes the start of the client.
    await this.ordinary.take();
  }
}
