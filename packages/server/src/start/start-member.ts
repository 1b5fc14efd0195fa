import { CleanupStack, Deferred, type Disk, type Logger, MemoryDisk, Refusals } from '@quorate/base';
import { NameResolver, NodeClock, NodeDisk, NodeRandom, sha1, sha256, sleep, usesV8 } from '@quorate/base/node';
import { RecentCalls } from '@quorate/gateway';
import { layoutOf } from '@quorate/storage';
import { exportDroppedLines, MetricsRegistry } from '@quorate/telemetry';
import type { LineQueue } from '@quorate/telemetry/node';
import { formatDuration } from '@quorate/text-formats';
import { createGrpcServer, defaultHttp2Limits, type GrpcServer, type HandlerWrapper } from '@quorate/transport';
import { gunzip, gzip } from '@quorate/transport/node';
import { hasAnyPort } from '../config/any-port.ts';
import type { MemberConfig } from '../config/config.ts';
import { memoryBudgetOf } from '../config/memory-budget.ts';
import { requestTimeoutMs } from '../config/request-timeout.ts';
import type { TracingConfig } from '../config/tracing-config.ts';
import type { Member } from '../member/member.ts';
import { openPilotedMember, type PilotedMemberDeps } from '../member/open-piloted-member.ts';
import { registerAbsentParts } from '../metrics/absent-parts.ts';
import { callObserver, clientRequests } from '../metrics/call-metrics.ts';
import { AuditLog } from '../services/audit/audit-log.ts';
import { AddressMonitor } from './address-monitor.ts';
import { openAuditFile } from './audit-file.ts';
import { withBoundPorts } from './bound-ports.ts';
import { combineWrappers } from './call-wrappers.ts';
import { CertificateMonitor } from './certificate-monitor.ts';
import { ClientListeners } from './client-listeners.ts';
import { currentContainerLimitBytes, withContainerLimit } from './container-limit.ts';
import { ContainerMonitor, type ContainerMonitorDeps } from './container-monitor.ts';
import { ownerOf } from './directory-owner.ts';
import { findByRegistry, findBySrvRecords, isMemberInitialized } from './find-cluster.ts';
import { HeapGuard } from './heap-guard.ts';
import { monitorHeap } from './heap-metrics.ts';
import { makeHttpServices } from './http-services.ts';
import { monitorLoopDelay } from './loop-delay.ts';
import { withInside } from './member-inside.ts';
import { openClientTls } from './open-tls.ts';
import { openPeerServer, type PeerServer } from './peer-server.ts';
import { ProblemMonitor } from './problem-monitor.ts';
import { registerProcessMetrics } from './process-metrics.ts';
import type { RunningMember, StartOptions, StopOptions } from './running-member.ts';
import { checkRestrictions, checkRetention, clientUrlsOf, readCredentials } from './settings-checks.ts';
import { logClosing, logConfiguration, logServing } from './start-log.ts';
import { StartProgress } from './start-progress.ts';
import { superviseMember } from './supervise-member.ts';
import type { Tracing } from './tracing/open-tracing.ts';
import { YoungCollector, youngGenerationOfV8 } from './young-collector.ts';

export type { RunningMember, StartOptions, StopOptions };

/** Starts a member in this process. Resolves when the member serves clients. @throws CodedError, UsageError */
export async function startMember(given: MemberConfig, options: StartOptions): Promise<RunningMember> {
  checkRestrictions(given);
  const config = withContainerLimit(given);
  const disk = options.disk ?? (await openDisk(config));
  const nextLimitBytes = async () => Math.min(await currentContainerLimitBytes(), given.memoryLimitBytes ?? Infinity);
  return superviseMember(startOnce.bind(undefined, { disk, nextLimitBytes }), config, options);
}

async function openDisk({ inMemory, unsafeNoFsync, dataDir }: MemberConfig): Promise<Disk> {
  if (inMemory) return new MemoryDisk();
  return new NodeDisk({ unsafeNoSync: unsafeNoFsync, owner: await ownerOf(layoutOf(dataDir).member) });
}

interface Host extends Pick<ContainerMonitorDeps, 'nextLimitBytes'> {
  readonly disk: Disk;
}

async function startOnce(
  { disk, nextLimitBytes }: Host,
  config: MemberConfig,
  options: StartOptions,
): Promise<RunningMember> {
  const { logger } = options;
  options.signal?.throwIfAborted();
  const [clock, metrics] = [new NodeClock(), new MetricsRegistry()];
  const platform: Platform = { clock, disk, logger, metrics, refusals: new Refusals({ clock, logger, metrics }) };
  const cleanup = new CleanupStack();
  cleanup.add(new ContainerMonitor({ ...platform, nextLimitBytes }, memoryBudgetOf(config).limitBytes));
  try {
    return await openAndServe(platform, cleanup, config, options);
  } catch (error) {
    logClosing(logger, config, 'closing etcd server');
    await cleanup.closeAll((closeError) => logger.warn('failed to close what was open', { error: String(closeError) }));
    logClosing(logger, config, 'closed etcd server');
    throw error;
  }
}

/**
 * Opens all parts of the member in etcd's order. The ports are bound first: if one is in use, nothing has been written
 * yet, and early requests of members and clients wait instead of failing. Clients are served when the member knows a
 * leader, and the metrics listeners before that. A step that can reject the settings also belongs in `checkMember`.
 */
async function openAndServe(
  platform: Platform,
  cleanup: CleanupStack,
  given: MemberConfig,
  { logger, onFatal, onOpen, onReady, onProgress, signal, ...options }: StartOptions,
): Promise<RunningMember> {
  const memory = memoryBudgetOf(given);
  const isLimited = Number.isFinite(memory.limitBytes);
  if (isLimited) logger.info('keeping to a memory limit', { 'memory-limit-bytes': memory.limitBytes });
  const heap =
    isLimited && options.ownsProcess === true && usesV8 ? cleanup.add(new HeapGuard(memory.heapBytes)) : undefined;
  const young = options.ownsProcess === true && usesV8 ? youngGenerationOfV8() : undefined;
  if (young !== undefined) cleanup.add(new YoungCollector(platform.clock, young));
  const connectionsMax = Math.min(memory.connections, options.connectionsMax ?? Number.POSITIVE_INFINITY);
  const resolvedConfig = await findBySrvRecords(platform, given);
  // Calls that end late still write to these, so they close after all connections.
  const recorders = cleanup.add(new CleanupStack());
  const isInitialized = await isMemberInitialized(platform, resolvedConfig);
  const peers = cleanup.add(await openPeerServer(platform, resolvedConfig, !isInitialized));
  const tls = await openClientTls(
    logger,
    resolvedConfig,
    clientUrlsOf(resolvedConfig),
    resolvedConfig.listenMetricsUrls,
  );
  const sharesAuthority = peers.excludeClients(tls);
  const certificates = cleanup.add(new CertificateMonitor(platform, { client: tls, peer: peers.tls }));
  const clients = cleanup.add(await ClientListeners.open({ ...platform, tls, connectionsMax, memory }, resolvedConfig));
  checkRetention(resolvedConfig);
  const audit = resolvedConfig.auditLog === '' ? undefined : openAuditFile(resolvedConfig.auditLog, logger);
  if (audit !== undefined) recorders.add(audit);
  const tracing = await openTracing(platform, resolvedConfig.tracing);
  if (tracing !== undefined) recorders.add(tracing);
  logConfiguration(logger, resolvedConfig, isInitialized);
  // A member registers for discovery only after it has bound its ports.
  const config = await findByRegistry(platform, sha1, {
    ...resolvedConfig,
    sharesAuthority,
    advertiseClientUrls: withBoundPorts(resolvedConfig.advertiseClientUrls, clients.urls),
  });
  const fatal = new FatalErrorReporter(onFatal);
  const progress = cleanup.add(new StartProgress({ ...platform, onProgress }));
  const onStartStep = progress.observe.bind(progress);
  const resolver = cleanup.add(new NameResolver(), (one) => one.cancel());
  const hooks = {
    resolver,
    spans: tracing?.spans,
    onFatal: fatal.report,
    onStartStep,
    certificates: () => certificates.report(),
    checkWanted: () => signal?.throwIfAborted(),
  };
  const member = cleanup.add(await openMember(platform, peers, config, hooks), async (one) => {
    // The member stops serving other members before it stops itself.
    const peersClosed = peers.close();
    await one.stop();
    await peersClosed;
  });
  logger.info('bootstrap successfully', { 'local-member-id': member.memberId, 'cluster-id': member.clusterId });
  startProcessMetrics(platform, cleanup, options.ownsProcess === true);
  const recentCalls = config.recentCalls ? new RecentCalls(platform.clock) : undefined;
  const auditLog = audit === undefined ? undefined : makeAuditLog(platform, member, audit);
  // Tracing is the innermost wrapper, because the services use its call objects to create spans.
  const wrapper = combineWrappers([recentCalls, auditLog, tracing?.spans]);
  const grpc = cleanup.add(makeGrpcServer(platform, member, config, wrapper));
  member.serveOn(grpc);
  if (heap !== undefined) heap.onFull = () => grpc.disconnectSlowestReader(memory.streamBytes / 4);
  const httpServices = makeHttpServices({ ...platform, member, grpc, recentCalls }, config);
  onStartStep('comparing the data with other members');
  await fatal.race(member.checkInitially(), signal);
  onStartStep('waiting for the cluster');
  const started = startWithPeerPorts(member, peers);
  cleanup.add(new ProblemMonitor(member));
  cleanup.add(new AddressMonitor(member, resolver));
  peers.serve();
  await clients.serveMetrics(config.listenMetricsUrls, httpServices.metricsHandler);
  logServing(logger, config, member.memberId);
  onOpen?.(member);
  // If the member fails before it has a leader, the start would otherwise wait forever.
  await fatal.race(started, signal);
  fatal.throwIfFailed();
  progress.close();
  const hurry = new AbortController();
  cleanup.add(clients, async () => {
    if (!hurry.signal.aborted) await stopServing(member, clients, grpc, hurry.signal);
  });
  let stopped: Promise<void> | undefined;
  const running: RunningMember = {
    memberId: member.memberId,
    clusterId: member.clusterId,
    clientUrls: clients.urls,
    ...withInside(() => member),
    get isLeader() {
      return member.isLeader();
    },
    stop: ({ graceful = true } = {}) => {
      if (!graceful) hurry.abort();
      stopped ??= closeMember(cleanup, config, platform);
      return stopped;
    },
  };
  logger.stopBlocking?.();
  onReady?.(running);
  clients.serve(grpc, httpServices.handler);
  return running;
}

/** The ids of a new member and its cluster come from the configured peer URLs. So a bound port follows as an update. */
async function startWithPeerPorts(member: Member, { urls }: PeerServer): Promise<void> {
  await member.start();
  const { advertisePeerUrls } = member.config;
  if (advertisePeerUrls.some(hasAnyPort))
    await member.publishPeerUrls(withBoundPorts(advertisePeerUrls, urls).map(({ href }) => href));
}

function startProcessMetrics({ clock, logger, metrics }: Platform, cleanup: CleanupStack, ownsProcess: boolean): void {
  cleanup.add(monitorLoopDelay(metrics, clock, ownsProcess), (stop) => stop());
  if (usesV8) cleanup.add(monitorHeap(metrics), (stop) => stop());
  registerProcessMetrics(metrics);
  registerAbsentParts(metrics);
  exportDroppedLines(metrics, 'main', logger);
}

/**
 * Reports the error that makes the member fail. It calls `onFatal` once, and ends a start that is still in progress.
 */
class FatalErrorReporter {
  /** Rejects with the error. */
  private readonly failure = new Deferred();
  private reported: { readonly error: unknown } | undefined;
  private readonly onFatal: (error: unknown) => void;

  constructor(onFatal: (error: unknown) => void) {
    this.onFatal = onFatal;
  }

  /** Waits for a step of the start, unless the member fails or the caller aborts the start. */
  async race(step: Promise<unknown>, signal: AbortSignal | undefined): Promise<void> {
    const abort = () => this.failure.reject(signal?.reason);
    if (signal?.aborted) abort();
    signal?.addEventListener('abort', abort);
    await Promise.race([step, this.failure.promise]).finally(() => signal?.removeEventListener('abort', abort));
  }

  /** The member may have failed just as the last step of its start ended. */
  throwIfFailed(): void {
    if (this.reported !== undefined) throw this.reported.error;
  }

  readonly report = (error: unknown): void => {
    if (this.reported !== undefined) return;
    this.reported = { error };
    this.failure.reject(error);
    this.onFatal(error);
  };
}

/** These parts of a member depend on the machine. */
interface Platform {
  readonly clock: NodeClock;
  readonly disk: Disk;
  readonly logger: Logger;
  readonly metrics: MetricsRegistry;
  readonly refusals: Refusals;
}

async function openMember(
  platform: Platform,
  peers: PeerServer,
  config: MemberConfig,
  hooks: Pick<PilotedMemberDeps, 'resolver' | 'spans' | 'onFatal' | 'onStartStep' | 'certificates' | 'checkWanted'>,
): Promise<Member> {
  const random = new NodeRandom();
  return openPilotedMember(
    {
      ...platform,
      ...hooks,
      random,
      ...(await readCredentials({ ...platform, random }, config)),
      connect: (source) => peers.connect(source),
      peerClient: peers.client,
      serveWaiting: (source) => peers.serveWaiting(source),
      sha1,
      sha256,
    },
    config,
  );
}

/** Loads the tracing libraries only if tracing is on. */
async function openTracing(platform: Platform, config: TracingConfig | undefined): Promise<Tracing | undefined> {
  if (config === undefined) return undefined;
  const tracing = await import('./tracing/open-tracing.ts');
  return tracing.openTracing({ ...platform, random: new NodeRandom() }, config);
}

function makeGrpcServer(
  platform: Platform,
  member: Member,
  config: MemberConfig,
  wrapper: HandlerWrapper | undefined,
): GrpcServer {
  const { memory } = member;
  const { messageBytes: messageBytesMax, requests, responses } = memory;
  const defaults = defaultHttp2Limits;
  return createGrpcServer(
    { ...platform, slices: member.slices },
    {
      ...(wrapper === undefined ? {} : { wrapper }),
      observe: callObserver(platform.metrics, config.extensiveMetrics),
      meter: (path, type) => member.meterFactory(path, type),
      counterOf: clientRequests(platform.metrics),
      limits: {
        streamsMax: config.concurrentStreamsMax,
        messageBytesMax,
        // Two of the largest requests must fit into the limit of a connection, however large they may be.
        unfinishedBytesMax: Math.max(defaults.unfinishedBytesMax, 2 * messageBytesMax),
        streamWindowBytes: memory.requestWindowBytes,
        connectionWindowBytes: Math.min(defaults.connectionWindowBytes, 16 * memory.requestWindowBytes),
        receivedBytesMax: Math.min(defaults.receivedBytesMax, requests.waitBytes),
        answerBytesMax: Math.min(defaults.answerBytesMax, responses.waitBytes / 2),
        streamBytesMax: Math.min(defaults.streamBytesMax, memory.streamBytes / 2),
        headerListBytesMax: memory.headerBytes,
        // A block that is a little too large gets a response that says so.
        headerBlockBytesMax: Math.min(defaults.headerBlockBytesMax, 2 * memory.headerBytes),
      },
      requestMemory: requests,
      responseMemory: responses,
      allStreamBytesMax: memory.streamBytes,
      allCallBytesMax: memory.callBytes,
      keepalive: {
        minTimeMs: config.keepaliveMinTimeMs,
        intervalMs: config.keepaliveIntervalMs || Number.POSITIVE_INFINITY,
        timeoutMs: config.keepaliveTimeoutMs || Number.POSITIVE_INFINITY,
      },
      gunzip,
      gzip,
      slowUnary: { ms: member.slow.reportThresholdMs, answered: (stats) => member.slow.requestCompleted(stats) },
    },
  );
}

function makeAuditLog({ clock, metrics }: Platform, member: Member, file: LineQueue): AuditLog {
  exportDroppedLines(metrics, 'audit', { droppedLines: () => file.droppedLines });
  return new AuditLog({
    clock,
    txnOpsMax: member.config.txnOpsMax,
    userOf: (call) => (member.access.isAuthEnabled ? member.access.userOf(call) : ''),
    write: (line) => file.write(line),
  });
}

async function closeMember(cleanup: CleanupStack, config: MemberConfig, { clock, logger }: Platform): Promise<void> {
  logClosing(logger, config, 'closing etcd server');
  const timer = clock.setTimer((config.shutdownDelayMs ?? 0) + 2 * requestTimeoutMs(config), () =>
    logger.warn('the member has not stopped yet; it may be waiting for a disk that hangs'),
  );
  await cleanup.close().finally(() => timer.cancel());
  logClosing(logger, config, 'closed etcd server');
}

/** Serves clients until they can continue at other members, and waits for active requests up to a time limit. */
async function stopServing(
  member: Member,
  clients: ClientListeners,
  grpc: GrpcServer,
  hurry: AbortSignal,
): Promise<void> {
  const { config, logger } = member;
  const { shutdownDelayMs = 0 } = config;
  member.announceStop();
  if (shutdownDelayMs > 0)
    logger.info('serving until load balancers have moved away', { 'shutdown-delay': formatDuration(shutdownDelayMs) });
  const delayed = shutdownDelayMs > 0 && sleep(shutdownDelayMs, hurry);
  // Disconnected clients connect to other members immediately, and these need a leader by then.
  await member.giveUpLeadership();
  if (delayed !== false) {
    await delayed;
    // An election may have left no other choice meanwhile.
    if (member.isLeader()) await member.giveUpLeadership();
  }
  await clients.stopAccepting();
  // Watches and keepalives do not end themselves.
  member.streams.close('ErrGRPCStopped');
  await grpc.drain(requestTimeoutMs(config));
}
