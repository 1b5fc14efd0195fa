import { GrpcStatus, loadMethods, type Method } from '@quorate/api';
import { hasCode, messageOf, utf8FromBytes } from '@quorate/base';
import type { GrpcServer, UnaryCall } from '@quorate/transport';
import { failCall } from '../calls/responses.ts';
import type { ClusterLoad } from '../load/cluster-load.ts';
import { loadQueryOf, parseFields, sizesQueryOf } from '../load/load-requests.ts';
import type { SizeScans } from '../load/size-scans.ts';
import type { MemberContext } from './member-context.ts';

export interface LoadSource {
  readonly cluster: Pick<ClusterLoad, 'report'>;
  readonly sizes: Pick<SizeScans, 'measure'>;
}

/** Each method has up to this number of active calls. Further calls fail. */
export const activeCallsMax = 64;

type Member = Pick<MemberContext, 'access' | 'logger'>;

/** Serves quorate.Load. Learners and members without a leader also serve it. */
export function registerLoad(server: GrpcServer, member: Member, { cluster, sizes }: LoadSource): void {
  register(server, member, loadMethods.Report, (_call, text) => cluster.report(loadQueryOf(parseFields(text))));
  register(server, member, loadMethods.Sizes, (call, text) => sizes.measure(call, sizesQueryOf(parseFields(text))));
}

function register<Request, Response>(
  server: GrpcServer,
  { access, logger }: Member,
  method: Method<Request, Response>,
  respond: (call: UnaryCall, request: string) => Promise<Response>,
): void {
  let active = 0;
  const serve = async (call: UnaryCall, request: string) => {
    active++;
    try {
      const response = await respond(call, request);
      // The caller may have lost the role root meanwhile.
      const denied = access.authorize(call, access.checkAdmin);
      if (denied === undefined) call.replyChunks([method.response.encode(response)]);
      else failCall(call, denied);
    } catch (error) {
      const code = statusOf(error);
      if (code === GrpcStatus.Unknown) logger.error('a call failed', { method: method.path, error: messageOf(error) });
      call.fail(code, messageOf(error));
    } finally {
      active--;
    }
  };
  server.registerUnary(method.path, (call, bytes) => {
    const request = utf8FromBytes(bytes);
    access.asAdmin(call, () => {
      if (active < activeCallsMax) void serve(call, request);
      else call.fail(GrpcStatus.ResourceExhausted, `too many requests: ${activeCallsMax} such calls are active`);
    });
  });
}

function statusOf(error: unknown): number {
  if (hasCode(error, 'load/invalid-request')) return GrpcStatus.InvalidArgument;
  return hasCode(error, 'load/interrupted') ? GrpcStatus.Unavailable : GrpcStatus.Unknown;
}
