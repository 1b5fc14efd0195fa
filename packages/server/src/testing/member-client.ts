import type { TestContext } from 'node:test';
import type { Init, Method } from '@quorate/api';
import { silentLogger } from '@quorate/base';
import { NodeClock, NodeRandom } from '@quorate/base/node';
import type { GrpcClient } from '@quorate/transport';
import { createGrpcClient } from '@quorate/transport/node';
import type { QuorateOptions } from '../start/quorate-options.ts';
import type { RunningMember } from '../start/running-member.ts';
import { startQuorate } from '../start/start-quorate.ts';

/** Creates a gRPC client of the member's first client URL. */
export function clientOf({ clientUrls }: RunningMember, settings: { tls?: object } = {}): GrpcClient {
  const deps = { clock: new NodeClock(), logger: silentLogger, random: new NodeRandom() };
  return createGrpcClient(deps, { address: new URL(clientUrls[0] as string).host, ...settings });
}

/** Starts a member in memory, and a client of it. Both stop when the test ends. */
export async function startWithClient(t: TestContext, options: QuorateOptions = {}) {
  const member = await startQuorate({ inMemory: true, ...options });
  const client = clientOf(member);
  t.after(() => {
    client.close();
    return member.stop();
  });
  return { member, client };
}

export async function call<Q, A>(
  client: GrpcClient,
  method: Method<Q, A>,
  request: Init<Q>,
  metadata: [string, string][] = [],
): Promise<A> {
  const message = method.request.encode(method.request.create(request));
  return method.response.decode(await client.unary(method.path, message, { metadata }));
}
