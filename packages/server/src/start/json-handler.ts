import type { RequestListener } from 'node:http';
import { type Clock, SliceScheduler } from '@quorate/base';
import { JsonGateway } from '@quorate/gateway';
import type { GrpcServer } from '@quorate/transport';
import { requestOf, responseOf } from './http/http1-server.ts';

/** Serves the methods of a gRPC server as JSON, at the paths of the gateway. */
export function makeJsonHandler(clock: Clock, { local, options }: GrpcServer): RequestListener {
  const gateway = new JsonGateway(local, new SliceScheduler(clock), {
    messageBytesMax: options.limits.messageBytesMax,
  });
  return (request, response) => gateway.serve(requestOf(request), responseOf(request, response));
}
