import { healthpb, services } from '@quorate/api';
import type { GrpcServer, StreamHandler } from '@quorate/transport';
import { decodeRequest, failCall, replyMessage, writeMessage } from '../calls/responses.ts';
import type { ServingState } from '../contracts/serving-state.ts';
import type { MemberContext } from './member-context.ts';
import { needsLeader, refuseStream, refuseUnlessServing } from './preconditions.ts';

type ServingStatus = Pick<ServingState, 'isServing' | 'onChange'>;

const servingStatus = { serving: 1, notServing: 2, serviceUnknown: 3 } as const;
/** The services that have a health status. The empty name stands for the whole server. */
const knownServices = new Set(['']);

/** Serves grpc.health.v1.Health. A learner rejects it, like most calls. */
export function registerHealth(server: GrpcServer, member: MemberContext, status: ServingStatus): void {
  const current = () => ({ status: status.isServing() ? servingStatus.serving : servingStatus.notServing });
  server.registerUnary(services.Health.methods.Check.path, (call, bytes) => {
    const request = decodeRequest(call, healthpb.HealthCheckRequest, bytes);
    if (request === undefined || refuseUnlessServing(call, member, false)) return;
    if (!knownServices.has(request.service)) {
      failCall(call, 'HealthUnknownService');
      return;
    }
    replyMessage(call, healthpb.HealthCheckResponse, current());
  });
  server.registerUnary(services.Health.methods.List.path, (call) => {
    if (refuseUnlessServing(call, member, false)) return;
    const statuses = new Map([...knownServices].map((name) => [name, healthpb.HealthCheckResponse.create(current())]));
    replyMessage(call, healthpb.HealthListResponse, { statuses });
  });
  const serveWatch: StreamHandler = (call) => {
    if (refuseStream(call, member)) return;
    let isWatching = false;
    call.onMessage((bytes) => {
      if (isWatching) return;
      isWatching = true;
      const request = decodeRequest(call, healthpb.HealthCheckRequest, bytes);
      if (request === undefined) return;
      // The stream must not keep the name, which may be long.
      const isKnown = knownServices.has(request.service);
      const sendStatus = () => {
        const message = isKnown ? current() : { status: servingStatus.serviceUnknown };
        writeMessage(call, healthpb.HealthCheckResponse, healthpb.HealthCheckResponse.create(message));
      };
      sendStatus();
      const unsubscribe = status.onChange(sendStatus);
      const removeStream = member.streams.add((symbol) => {
        unsubscribe();
        // etcd's health service does not name the lost leader.
        failCall(call, symbol === 'ErrGRPCNoLeader' ? 'HealthStreamEnded' : symbol);
      }, needsLeader(call));
      call.onCancel(() => {
        unsubscribe();
        removeStream();
      });
    });
    call.onEnd(() => {});
  };
  server.registerStream(services.Health.methods.Watch.path, serveWatch, 'server_stream');
}
