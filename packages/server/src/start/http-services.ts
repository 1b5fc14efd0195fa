import { constants, gzipSync } from 'node:zlib';
import type { Clock, Logger } from '@quorate/base';
import {
  type Dashboard,
  DebugPages,
  Health,
  type HttpHandler,
  HttpRouter,
  JsonGateway,
  MetricsPage,
  makeMetricsHandler,
  type RecentCalls,
} from '@quorate/gateway';
import { encodeFamilies, type MetricsRegistry } from '@quorate/telemetry';
import { type GrpcServer, GrpcStatusError, metadataOf, type Peer, type RequestMetadata } from '@quorate/transport';
import { requestFieldsMax } from '../calls/responses.ts';
import type { MemberConfig } from '../config/config.ts';
import type { Member } from '../member/member.ts';
import { loadDashboard } from './dashboard-files.ts';
import { processVariables, profileCpu, profileHeap } from './process-debug.ts';

export interface HttpServicesDeps {
  readonly member: Member;
  readonly grpc: GrpcServer;
  readonly metrics: MetricsRegistry;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly recentCalls: RecentCalls | undefined;
}

export interface HttpServices {
  readonly handler: HttpHandler;
  readonly metricsHandler: HttpHandler;
}

export function makeHttpServices(deps: HttpServicesDeps, config: MemberConfig): HttpServices {
  const { member, grpc, metrics, logger } = deps;
  const shared = {
    health: new Health({ source: member, metrics, logger }),
    metricsPage: new MetricsPage({
      clock: member.clock,
      metrics,
      expose: () => metrics.expose(),
      exposeProtobuf: () => encodeFamilies(metrics.gather()),
      // The metrics must show a hanging volume, which can occupy the whole thread pool.
      gzip: async (bytes) => gzipSync(bytes, { level: constants.Z_BEST_SPEED }),
    }),
  };
  const gateway = config.grpcGateway
    ? new JsonGateway(grpc.local, member.slices, {
        messageBytesMax: grpc.options.limits.messageBytesMax,
        fieldsMax: requestFieldsMax(config.txnOpsMax),
        refusals: member.refusals,
        checkCaller: (metadata, peer) => checkCaller(member, metadata, peer),
      })
    : undefined;
  const debug = new DebugPages(
    {
      variables: () => ({ ...processVariables(), 'raft.status': member.raftStatus() }),
      profileCpu,
      profileHeap,
    },
    { profiles: config.profiles, requests: deps.recentCalls },
  );
  const router = new HttpRouter(
    {
      ...shared,
      versions: member,
      debug,
      gateway,
      dashboard: config.dashboard && gateway !== undefined ? dashboardLoader() : undefined,
      usesCertificateNames: () => config.clientTls.clientCertAuth && member.isAuthEnabled(),
      logger,
    },
    { corsOrigins: config.corsOrigins, hosts: config.hostWhitelist },
  );
  return { handler: router.serve, metricsHandler: makeMetricsHandler(shared) };
}

function checkCaller({ access }: Member, metadata: RequestMetadata, peer: Peer): Promise<GrpcStatusError | undefined> {
  return new Promise((resolve) => {
    const fail = (code: number, message: string) => resolve(new GrpcStatusError(code, message));
    access.asUser({ metadata: metadataOf({ metadata }), peer, cancelled: false, fail }, () => resolve(undefined));
  });
}

/** Reads the files with the first request, and keeps them. */
function dashboardLoader(): () => Promise<Dashboard | undefined> {
  let loading: Promise<Dashboard | undefined> | undefined;
  return () => {
    loading ??= loadDashboard();
    return loading;
  };
}
