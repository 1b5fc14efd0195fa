import type { Method } from '@quorate/api';
import { pick } from '@quorate/simulated-io';
import type { CallRecord } from '../history/history.ts';
import type { ClientDeps } from './client-deps.ts';
import type { StreamSettings } from './rpc-client.ts';

/** Calls a random member, and records the call for `checkCalls`. Returns the first response, if there is one. */
export async function recordedCall<Request, Response>(
  { rpc, random, nodes, network, record }: ClientDeps<CallRecord>,
  method: Method<Request, Response>,
  request: Request,
  settings: StreamSettings,
): Promise<Response | undefined> {
  const node = pick(random, nodes);
  const invokedMs = network.scheduler.nowMs;
  const responses: Response[] = [];
  const outcome = method.serverStreaming
    ? await rpc.stream(node, method, request, settings, responses)
    : await rpc.call(node, method, request, settings).then((result) => {
        if (result.kind === 'ok') responses.push(result.response);
        return result;
      });
  const error = outcome.kind === 'ok' ? undefined : outcome.text;
  const returnedMs = network.scheduler.nowMs;
  record({ client: rpc.name, member: node.name, path: method.path, request, responses, error, invokedMs, returnedMs });
  return responses[0];
}
