import { etcdserverpb, services } from '@quorate/api';
import { type GrpcServer, GrpcStatus } from '@quorate/transport';
import { forwardUnary, type ProxyContext } from './forwarding.ts';

const { MemberListResponse, Member } = etcdserverpb;
const methods = services.Cluster.methods;

/** The member list that clients see has this proxy as a member. */
export interface ProxyAddress {
  readonly name: string;
  /** It has the form `host:port`. */
  readonly address: string;
}

/** Serves etcdserverpb.Cluster. If proxies are registered, the member list has them instead of the servers. */
export function registerCluster(
  server: GrpcServer,
  context: ProxyContext,
  proxies: () => readonly ProxyAddress[],
): void {
  for (const { path } of [methods.MemberAdd, methods.MemberRemove, methods.MemberUpdate]) {
    forwardUnary(server, context, path);
  }
  server.registerUnary(methods.MemberPromote.path, (call) => call.fail(GrpcStatus.unknown, 'not implemented'));
  forwardUnary(server, context, methods.MemberList.path, (response) => {
    const members = proxies().map(({ name, address }) => Member.create({ name, clientUrls: [address] }));
    if (members.length === 0) return response;
    const { header } = MemberListResponse.decode(response);
    return MemberListResponse.encode(MemberListResponse.create({ header, members }));
  });
}
