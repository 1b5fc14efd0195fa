import { messageOf } from '@quorate/base';
import { gatedHandler } from '../instance-gate.ts';
import type { HandlerResponse, IncomingPeerRequest, PeerHandler } from '../peer-http.ts';
import type { MemberPeerSource } from '../peer-source.ts';
import { idText } from '../protocol/headers.ts';
import {
  autopilotPath,
  instancePath,
  leaseTimesPath,
  loadPath,
  probingPath,
  renewalsPath,
  speedPath,
} from '../protocol/paths.ts';
import { internalError, jsonResponse, notFound } from '../protocol/responses.ts';
import type { PeerContext } from '../transport/peer-context.ts';
import type { PeerRegistry } from '../transport/peer-registry.ts';
import { serveJson } from './json-routes.ts';
import { MemberRoutes } from './member-routes.ts';
import { RaftRoutes } from './raft-routes.ts';

type Route = (request: IncomingPeerRequest) => HandlerResponse | Promise<HandlerResponse>;
/** A path with a slash at its end stands for all paths below it. */
type Routes = readonly (readonly [path: string, route: Route])[];

const raftPaths = ({ clock, source }: PeerContext, raft: RaftRoutes): Routes => [
  ['/raft', (request) => raft.message(request)],
  ['/raft/snapshot', (request) => raft.snapshot(request)],
  [probingPath, () => raft.probing()],
  ['/raft/stream/', (request) => raft.stream(request)],
  [
    speedPath,
    // Idle members send this request often, and reading its empty object would cost more than the response.
    (request) =>
      source.speed !== undefined && request.method === 'POST' && request.header('content-length') === '2'
        ? jsonResponse(source.speed())
        : serveJson(clock, request, source.speed),
  ],
];

const memberPaths = ({ clock }: PeerContext, source: MemberPeerSource, member: MemberRoutes): Routes => [
  ['/members', (request) => member.members(request)],
  ['/members/hashkv', (request) => member.hash(request)],
  ['/members/promote/', (request) => member.promote(request)],
  ['/version', (request) => member.version(request)],
  ['/leases', (request) => member.renewLease(request)],
  [renewalsPath, (request) => member.renewLeases(request)],
  [autopilotPath, (request) => serveJson(clock, request, source.autopilot)],
  [instancePath, (request) => serveJson(clock, request, source.instance?.handle.bind(source.instance))],
  [leaseTimesPath, (request) => serveJson(clock, request, source.leaseTimes)],
  [loadPath, (request) => serveJson(clock, request, source.load)],
  ['/leases/internal', (request) => member.leaseTimeToLive(request)],
  ['/downgrade/enabled', (request) => member.isDowngradeEnabled(request)],
];

/**
 * Creates the handler for the paths of the peer port (docs/spec/peer-protocol.md#endpoints). Without `member` it serves
 * only those for raft.
 */
export function makePeerRoutes(
  context: PeerContext,
  registry: PeerRegistry,
  member: MemberPeerSource | undefined,
): PeerHandler {
  const routes = [
    ...raftPaths(context, new RaftRoutes(context, registry)),
    ...(member === undefined ? [] : memberPaths(context, member, new MemberRoutes(context, member))),
  ];
  const exact = new Map(routes);
  const below = routes.filter(([path]) => path.endsWith('/'));
  const routeOf = (path: string): Route | undefined =>
    exact.get(path) ?? below.find(([prefix]) => path.startsWith(prefix))?.[1];
  const handler: PeerHandler = {
    async handle(request) {
      try {
        return (await routeOf(request.path)?.(request)) ?? notFound();
      } catch (error) {
        context.logger.error('a request on the peer port failed', { path: request.path, error: messageOf(error) });
        return { ...internalError(), isLast: true };
      }
    },
  };
  if (member?.instance === undefined) return handler;
  const gated = gatedHandler(handler, member.instance, context.local.serverVersion);
  const clusterId = idText(context.local.clusterId);
  // The routes refuse and log a request from another cluster id as etcd does.
  const hasOtherId = (request: IncomingPeerRequest) => (request.header('x-etcd-cluster-id') ?? clusterId) !== clusterId;
  return { handle: (request) => (hasOtherId(request) ? handler : gated).handle(request) };
}
