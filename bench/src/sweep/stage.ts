import { Agent } from 'node:http';
import { services } from '@quorate/api';
import { CleanupStack, utf8ToBytes } from '@quorate/base';
import { Child, freePort, removeScratchDir, scratchDir, serverProgram, waitUntil } from '@quorate/harness';
import { connect } from '../loads.ts';
import { type Server, startServer } from '../servers.ts';
import { jsonWire } from './json-wire.ts';
import { repeat } from './repeat.ts';
import { ToolRuns } from './tool-runs.ts';
import type { Interface } from './wire.ts';
import { grpcWire, type Wire } from './wire.ts';

/** `limited` is Quorate with a memory limit. */
export type Target = 'etcd' | 'quorate' | 'limited';

/** A member and its proxy. They run through all rows, so that V8 keeps its compiled code. */
export interface Stage {
  readonly target: Target;
  readonly server: Server;
  readonly proxyPid: number;
  readonly wires: Readonly<Record<Interface, Wire>>;
  readonly tools: ToolRuns;
  close(): Promise<void>;
}

const { Auth, KV, Lease, Maintenance } = services;
const memoryLimit = '512MiB';
const profileFlag = '--enable-pprof';
const proxyStartMs = 60_000;

export async function startStage(target: Target): Promise<Stage> {
  const cleanup = new CleanupStack();
  const isQuorate = target !== 'etcd';
  const flags = [
    '--max-learners=100',
    '--bcrypt-cost=4',
    ...(isQuorate ? [profileFlag] : []),
    ...(target === 'limited' ? [`--memory-limit=${memoryLimit}`] : []),
  ];
  const server = await startServer(isQuorate ? 'quorate' : 'etcd', { isSecure: false, flags });
  cleanup.add(server, () => server.stop());
  const directory = cleanup.add(scratchDir('sweep'), removeScratchDir);
  const proxyPort = await freePort();
  const proxy = await startProxy(isQuorate, server.port, proxyPort, directory);
  cleanup.add(proxy, async () => void (await proxy.stop('SIGKILL')));
  const agent = cleanup.add(new Agent({ keepAlive: true }), (one) => one.destroy());
  const wireTo = (port: number): Wire => grpcWire(cleanup.add(connect(port)), `127.0.0.1:${port}`);
  return {
    target,
    server,
    proxyPid: proxy.pid,
    wires: { grpc: wireTo(server.port), json: jsonWire(agent, `127.0.0.1:${server.port}`), proxy: wireTo(proxyPort) },
    tools: new ToolRuns(isQuorate, directory),
    close: () => cleanup.close(),
  };
}

async function startProxy(isQuorate: boolean, memberPort: number, port: number, directory: string): Promise<Child> {
  const program = serverProgram(isQuorate ? 'quorate' : 'etcd37');
  if (!program.found) throw new Error(program.reason);
  const flags = [`--endpoints=127.0.0.1:${memberPort}`, `--listen-addr=127.0.0.1:${port}`, `--data-dir=${directory}`];
  const proxy = new Child(
    program.command,
    [...program.args, 'grpc-proxy', 'start', ...flags, ...(isQuorate ? [profileFlag] : [])],
    {
      logFile: `${directory}/proxy.log`,
    },
  );
  await waitUntil('the proxy to serve', proxyStartMs, () =>
    fetch(`http://127.0.0.1:${port}/health`).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
  return proxy;
}

/** Removes all keys, leases, users and roles, and their space in the database. Authentication must be off. */
export async function clearStage({ wires: { grpc } }: Stage): Promise<void> {
  const everything = { key: new Uint8Array(1), rangeEnd: new Uint8Array(1) };
  // With this key, the delete has a revision that is not compacted yet.
  await grpc.call(KV.methods.Put, { key: utf8ToBytes('last') });
  const { header } = await grpc.call(KV.methods.DeleteRange, everything);
  const { leases } = await grpc.call(Lease.methods.LeaseLeases, {});
  // A lease may expire meanwhile.
  await repeat(leases.length, (i) => grpc.call(Lease.methods.LeaseRevoke, { id: leases[i]?.id }).catch(() => {}), 100);
  const { users } = await grpc.call(Auth.methods.UserList, {});
  await repeat(users.length, (i) => grpc.call(Auth.methods.UserDelete, { name: users[i] }), 100);
  const { roles } = await grpc.call(Auth.methods.RoleList, {});
  await repeat(roles.length, (i) => grpc.call(Auth.methods.RoleDelete, { role: roles[i] }), 100);
  // A compaction keeps the deletions of its own revision.
  await grpc.call(KV.methods.Put, { key: utf8ToBytes('last') });
  await grpc.call(KV.methods.DeleteRange, everything);
  await grpc.call(KV.methods.Compact, { revision: (header?.revision ?? 0) + 2, physical: true });
  await grpc.call(Maintenance.methods.Defragment, {});
}
