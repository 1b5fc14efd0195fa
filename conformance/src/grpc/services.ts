import { join } from 'node:path';
import type { MethodDefinition } from '@grpc/grpc-js';
import { loadSync, type PackageDefinition } from '@grpc/proto-loader';
import { repositoryDir } from '@quorate/harness';

/**
 * A request or response in the form of proto-loader: field names of the .proto files, 64-bit numbers as strings, enums
 * as numbers.
 */
export interface Message {
  readonly [field: string]: unknown;
}

type Method = MethodDefinition<Message, Message>;

const SERVICES: Readonly<Record<string, string>> = {
  KV: 'etcdserverpb.KV',
  Watch: 'etcdserverpb.Watch',
  Lease: 'etcdserverpb.Lease',
  Cluster: 'etcdserverpb.Cluster',
  Maintenance: 'etcdserverpb.Maintenance',
  Auth: 'etcdserverpb.Auth',
  Lock: 'v3lockpb.Lock',
  Election: 'v3electionpb.Election',
  Health: 'grpc.health.v1.Health',
};

function loadDefinitions(): PackageDefinition {
  const root = join(repositoryDir, 'packages', 'api', 'proto');
  return loadSync(
    ['etcdserverpb/rpc.proto', 'v3lockpb/v3lock.proto', 'v3electionpb/v3election.proto', 'grpc/health/v1/health.proto'],
    { includeDirs: [root], keepCase: true, longs: String, defaults: true, oneofs: true, bytes: Buffer },
  );
}

const methods = new Map<string, Method>();

/** Returns the methods of all services, by `Service.Method`. */
export function loadMethods(): ReadonlyMap<string, Method> {
  if (methods.size > 0) return methods;
  const definitions = loadDefinitions();
  for (const [short, full] of Object.entries(SERVICES)) {
    const service = definitions[full];
    if (service === undefined || 'format' in service) throw new Error(`${full} is not in packages/api/proto`);
    for (const [name, method] of Object.entries(service)) {
      methods.set(`${short}.${name}`, method as unknown as Method);
    }
  }
  return methods;
}

export function methodOf(name: string): Method {
  const method = loadMethods().get(name);
  if (method === undefined) throw new Error(`no method ${name}`);
  return method;
}
