import { memberWarnings, type Reason } from '@quorate/base';
import { formatDuration, isBindable, type MemberUrl, parseMemberUrl } from '@quorate/text-formats';
import { problemWithVersions, type TlsSettings } from '@quorate/tls';
import { corsOriginsOf } from '@quorate/transport';
import { type AutopilotConfig, problemWithAutopilot, readAutopilot } from './autopilot-config.ts';
import { type CompactionPolicy, parseCompactionPolicy } from './compaction-policy.ts';
import { type DiscoveryConfig, readDiscovery } from './discovery-config.ts';
import { readFeatureGates } from './feature-gates.ts';
import type { MemberTuning } from './member-tuning.ts';
import { memoryLimitBytesMin } from './memory-budget.ts';
import { type RawSettings, UsageError } from './parse.ts';
import { readClientTls, readPeerTls } from './read-tls.ts';
import { defaults, SettingReader } from './setting-reader.ts';
import { problemWithTracing, readTracing, type TracingConfig } from './tracing-config.ts';
import { translateLegacySettings } from './translate-legacy.ts';
import { unsupportedFlagProblem } from './unsupported-flags.ts';
import { readSize } from './value-spellings.ts';
import { parseWriteLimits, type WriteLimitConfig } from './write-limits-config.ts';

/** @internal */
export const snapshotCountDefault = 10_000;
/**
 * People copy the database file as a backup, so the file has each write within 0.7 s. The commit gets 100 ms of that.
 * @internal
 */
export const batchIntervalMsDefault = 600;

/** Configures the HTTP services, and who may use them. */
export interface HttpSettings {
  /** These URLs serve HTTP only. If there are any, `listenClientUrls` serves gRPC only. */
  readonly listenClientHttpUrls: readonly MemberUrl[];
  /** These URLs serve only metrics and health. */
  readonly listenMetricsUrls: readonly MemberUrl[];
  /** Serves `/v3/`, the API as JSON over HTTP. */
  readonly grpcGateway: boolean;
  /** Counts requests by client, method and prefix. */
  readonly countsLoad: boolean;
  /** Serves the web dashboard at `/dashboard/`. The dashboard needs `grpcGateway`. */
  readonly dashboard: boolean;
  /** Web pages of these origins may use the member, besides its own page. `*` allows all origins. */
  readonly corsOrigins: readonly string[];
  /**
   * The host names that HTTP requests without TLS may use in their `Host` header. `*` or an empty list allows all host
   * names.
   */
  readonly hostWhitelist: readonly string[];
  /** Records the duration of gRPC calls in a histogram. */
  readonly extensiveMetrics: boolean;
  /** Serves profiles under `/debug/pprof/`. */
  readonly profiles: boolean;
  /** Serves `/debug/requests`. */
  readonly recentCalls: boolean;
}

/** The configuration of a member. Times are in milliseconds, and sizes are in bytes. */
export interface MemberConfig extends HttpSettings {
  readonly name: string;
  readonly dataDir: string;
  /** The directory of the write-ahead log. If the value is empty, the log is in the data directory. */
  readonly walDir: string;
  readonly listenPeerUrls: readonly MemberUrl[];
  readonly listenClientUrls: readonly MemberUrl[];
  readonly advertisePeerUrls: readonly MemberUrl[];
  readonly advertiseClientUrls: readonly MemberUrl[];
  /** The peer URLs of each member, by its name. */
  readonly initialCluster: ReadonlyMap<string, readonly string[]>;
  /** The error in the text of the initial cluster, or an empty string. The error matters only at the first start. */
  readonly initialClusterProblem: string;
  readonly initialClusterReason?: Reason | undefined;
  readonly initialClusterState: 'new' | 'existing';
  readonly initialClusterToken: string;
  /** The member uses discovery if the configuration does not have the initial cluster. */
  readonly discovery: DiscoveryConfig;
  /** A member with a higher number is preferred as the leader. The default is 1. */
  readonly leaderPriority?: number;
  /** The settings of the autopilot, or undefined if it is off. */
  readonly autopilot?: AutopilotConfig | undefined;
  /** Restarts the data directory as a cluster with one member, and removes the other members. */
  readonly forceNewCluster: boolean;
  /** The cluster may have up to this number of learners. */
  readonly learnersMax: number;
  /** The interval at which the leader checks whether a downgrade is complete. 0 means never. */
  readonly downgradeCheckMs: number;
  readonly initialElectionTickAdvance: boolean;
  readonly strictReconfigCheck: boolean;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly preVote: boolean;
  /** A connection between members is closed when the connection has neither received nor sent a byte for this time. */
  readonly raftReadTimeoutMs: number;
  readonly raftWriteTimeoutMs: number;
  readonly snapshotCount: number;
  readonly snapshotCatchUpEntries: number;
  readonly walsMax: number;
  readonly snapshotsMax: number;
  /** The size limit of the database. 0 means 2 GiB. With a negative value there is no quota. */
  readonly quotaBytes: number;
  /** The limits for users and prefixes, or undefined if there are none. */
  readonly writeLimits?: readonly WriteLimitConfig[] | undefined;
  readonly backendBatchIntervalMs: number;
  readonly backendBatchLimit: number;
  /** The member reads its database and its log at this interval, to find damage. 0 means never. */
  readonly scrubIntervalMs?: number;
  /** The only member of a cluster salvages damaged files that it cannot heal, and so may lose writes. */
  readonly continuesAfterDamage?: boolean;
  readonly txnOpsMax: number;
  readonly requestBytesMax: number;
  readonly concurrentStreamsMax: number;
  readonly keepaliveMinTimeMs: number;
  readonly keepaliveIntervalMs: number;
  readonly keepaliveTimeoutMs: number;
  /** A member that stops serves for this time after its readiness checks have begun to fail. */
  readonly shutdownDelayMs?: number;
  /** The policy of automatic compaction, or undefined if it is off. */
  readonly autoCompaction: CompactionPolicy | undefined;
  /**
   * The member has neither a retention nor the autopilot, and compacts only to stay within its quota and its memory.
   */
  readonly compactsAtQuota?: boolean;
  /** @internal The retention is set, and is 0. */
  readonly keepsAllHistory?: boolean;
  /**
   * The error in the retention of automatic compaction, or an empty string. A member with this error does not start.
   */
  readonly autoCompactionProblem: string;
  /** At this interval the leader compares the hashes of the keys on all members. 0 means never. */
  readonly corruptCheckMs: number;
  /**
   * At this interval the leader compares the hashes that compactions store. This needs the feature gate
   * `CompactHashCheck`.
   */
  readonly compactHashCheckMs: number;
  /**
   * A member disarms its own NOSPACE alarm when its database has enough free space again. It then also disarms the
   * NOSPACE alarms of removed members.
   */
  readonly autoDisarmNoSpace: boolean;
  /**
   * This file gets an entry for each request while authentication is enabled. If the path is empty, there is no audit
   * log.
   */
  readonly auditLog: string;
  /** It is undefined without a limit. */
  readonly memoryLimitBytes?: number | undefined;
  /** The settings of tracing, or undefined if it is off. */
  readonly tracing: TracingConfig | undefined;
  /** The member defragments its database at start if that frees at least this number of bytes. 0 means never. */
  readonly bootstrapDefragBytes: number;
  readonly compactionBatchLimit: number;
  readonly compactionSleepMs: number;
  readonly watchProgressIntervalMs: number;
  readonly warningApplyMs: number;
  readonly warningUnaryMs: number;
  readonly clientTls: TlsSettings;
  readonly peerTls: TlsSettings;
  /** @internal The start sets this field if the handshake of the peer port accepts the certificates of clients. */
  readonly sharesAuthority?: boolean;
  /** The validity of a certificate that the member generates for itself. */
  readonly selfSignedValidityYears: number;
  readonly logLevel: string;
  readonly featureGates: ReadonlyMap<string, boolean>;
  /** The type of the authentication tokens: `simple`, `jwt,key=value,…`, or empty. */
  readonly authToken: string;
  readonly authTokenTtlSeconds: number;
  readonly bcryptCost: number;
  /** A new cluster enables authentication before it serves a client. The name of the file may be empty. */
  readonly initialAuth?: { readonly passwordFile: string } | undefined;
  readonly unsafeNoFsync: boolean;
  /** @internal */
  readonly tuning?: MemberTuning;
  /** Keeps all data in memory, for tests and for embedded members. */
  readonly inMemory: boolean;
}

/** Throws the error of a contradictory configuration. Like etcd, the program logs it as `failed to verify flags`. */
function refuse(message: string, reason?: Reason): never {
  throw new UsageError(message, 1, 'verify', {}, { reason });
}

/** Reads `name=url,name=url`. @throws CodedError config/url */
export function parseInitialCluster(text: string): Map<string, string[]> {
  const members = new Map<string, string[]>();
  for (const part of text.split(',')) {
    const trimmed = part.trim();
    if (trimmed === '') continue;
    const [name = '', ...rest] = trimmed.split('=');
    members.set(name, [...(members.get(name) ?? []), parseMemberUrl(rest.join('=')).href].sort());
  }
  return members;
}

/**
 * Reads the initial cluster. If only the name of the member is set, the cluster is this member with the URLs that it
 * advertises.
 */
function readInitialCluster(
  read: SettingReader,
  name: string,
  peers: readonly MemberUrl[],
): Pick<MemberConfig, 'initialCluster' | 'initialClusterProblem' | 'initialClusterReason'> {
  const text = initialClusterText(read);
  if (text === defaults.get('initial-cluster') && name !== 'default') {
    const urls = peers.map((url) => url.href);
    return { initialCluster: new Map([[name === '' ? 'default' : name, urls]]), initialClusterProblem: '' };
  }
  try {
    return { initialCluster: parseInitialCluster(text), initialClusterProblem: '' };
  } catch (error) {
    const { message } = error as Error;
    return { initialCluster: new Map(), initialClusterProblem: message, initialClusterReason: 'config/url' };
  }
}

/** Returns an empty text if the member finds the cluster by discovery, or joins one. */
function initialClusterText(read: SettingReader): string {
  const isDiscovered = ['discovery-srv', 'discovery-srv-name', 'discovery-endpoints', 'join'].some(
    (key) => read.text(key) !== '',
  );
  return isDiscovered && !read.isSet('initial-cluster') ? '' : read.text('initial-cluster');
}

/**
 * Returns the URLs to advertise. A member that listens on all addresses advertises `host` instead of the default URL.
 */
function advertisedUrls(read: SettingReader, flag: string, listen: readonly MemberUrl[], host?: string): MemberUrl[] {
  const urls = read.urls(flag);
  const [first] = listen;
  const isDefault = urls.length === 1 && urls[0]?.href === defaults.get(flag);
  if (host === undefined || !isDefault || first?.host !== '0.0.0.0') return urls;
  return [parseMemberUrl(`${urls[0]?.scheme}://${host}:${first.port}`)];
}

function gatesOf(text: string): ReadonlyMap<string, boolean> {
  const read = readFeatureGates(text);
  return 'reason' in read ? refuse(read.reason) : read.gates;
}

function readWriteLimits(read: SettingReader): MemberConfig['writeLimits'] {
  const limits = parseWriteLimits(read.list('write-limits'));
  if (typeof limits === 'string') refuse(limits);
  return limits.length === 0 ? undefined : limits;
}

function readMemoryLimit(read: SettingReader): number | undefined {
  const text = read.text('memory-limit').trim();
  const bytes = text === '' ? 0 : readSize(text);
  if (bytes === undefined || (bytes > 0 && bytes < memoryLimitBytesMin))
    refuse(`--memory-limit must be a size of at least 128MiB, such as 512MiB or 2GiB, but is ${JSON.stringify(text)}`);
  return bytes === 0 ? undefined : bytes;
}

function readCompaction(
  read: SettingReader,
  extra: ConfigExtra,
): Pick<MemberConfig, 'autoCompaction' | 'autoCompactionProblem' | 'compactsAtQuota' | 'keepsAllHistory'> {
  const mode = read.text('auto-compaction-mode');
  if (mode !== 'periodic' && mode !== 'revision') refuse(`unknown auto-compaction-mode "${mode}"`);
  if (extra.compactsAtQuota && !read.isSet('auto-compaction-retention') && !read.bool('autopilot'))
    return { autoCompaction: undefined, autoCompactionProblem: '', compactsAtQuota: true };
  const policy = parseCompactionPolicy(mode, read.text('auto-compaction-retention'));
  if (policy === undefined && read.isSet('auto-compaction-retention'))
    return { autoCompaction: undefined, autoCompactionProblem: '', keepsAllHistory: true };
  return policy !== undefined && 'problem' in policy
    ? { autoCompaction: undefined, autoCompactionProblem: policy.problem }
    : { autoCompaction: policy, autoCompactionProblem: '' };
}

/**
 * Returns 0 only if the command line sets it, which fails when the certificate is generated. In a file 0 is the same as
 * an unset value.
 */
function readSelfSignedValidity(read: SettingReader, settings: RawSettings): number {
  const isFromFile = settings.sources.get('self-signed-cert-validity') === 'file';
  return read.number('self-signed-cert-validity', isFromFile ? 1 : 0);
}

/** An embedding program passes these settings as values instead of flags. */
export interface ConfigExtra {
  readonly inMemory?: boolean;
  readonly withoutPeers?: boolean;
  /** The member compacts before it reaches its quota, even without the autopilot, unless a retention is set. */
  readonly compactsAtQuota?: boolean;
  readonly clientTls?: Partial<TlsSettings>;
  readonly peerTls?: Partial<TlsSettings>;
  /** A member that listens on all addresses advertises this address of the machine instead of the default URL. */
  readonly defaultHost?: string;
}

function readKeepalive(read: SettingReader) {
  return {
    keepaliveMinTimeMs: read.durationMs('grpc-keepalive-min-time'),
    keepaliveIntervalMs: read.durationMs('grpc-keepalive-interval'),
    shutdownDelayMs: read.durationMs('shutdown-delay'),
    keepaliveTimeoutMs: read.durationMs('grpc-keepalive-timeout'),
  };
}

function readHttp(read: SettingReader): HttpSettings {
  return {
    listenClientHttpUrls: read.urls('listen-client-http-urls'),
    listenMetricsUrls: read.urls('listen-metrics-urls'),
    countsLoad: read.bool('count-load'),
    grpcGateway: read.bool('enable-grpc-gateway'),
    dashboard: read.bool('enable-dashboard'),
    corsOrigins: corsOriginsOf(read.list('cors')),
    hostWhitelist: read.list('host-whitelist'),
    extensiveMetrics: read.text('metrics') === 'extensive',
    profiles: read.bool('enable-pprof') || read.text('log-level') === 'debug',
    recentCalls: read.text('log-level') === 'debug',
  };
}

function readCorruptionChecks(read: SettingReader): Pick<MemberConfig, 'corruptCheckMs' | 'compactHashCheckMs'> {
  return {
    corruptCheckMs: read.durationMs('corrupt-check-time'),
    compactHashCheckMs: read.durationMs('compact-hash-check-time'),
  };
}

/**
 * Creates a configuration and checks it. Adds any warnings to `settings.warnings`.
 * @throws UsageError with etcd's message
 */
export function makeConfig(settings: RawSettings, extra: ConfigExtra = {}): MemberConfig {
  translateLegacySettings(settings);
  const read = new SettingReader(settings);
  verifyUrls(read, settings);
  verifyBootstrap(read);
  const name = read.text('name');
  const discovery = readDiscovery(read);
  const listenPeerUrls = read.urls('listen-peer-urls');
  const advertisePeerUrls = advertisedUrls(read, 'initial-advertise-peer-urls', listenPeerUrls, extra.defaultHost);
  const listenClientUrls = read.urls('listen-client-urls');
  const config: MemberConfig = {
    name,
    dataDir: read.text('data-dir') || `${name}.etcd`,
    walDir: read.text('wal-dir'),
    listenPeerUrls: extra.withoutPeers ? [] : listenPeerUrls,
    listenClientUrls,
    advertisePeerUrls,
    advertiseClientUrls: advertisedUrls(read, 'advertise-client-urls', listenClientUrls, extra.defaultHost),
    ...readInitialCluster(read, name, advertisePeerUrls),
    ...(settings.firstStartProblem === undefined
      ? {}
      : { initialClusterProblem: settings.firstStartProblem, initialClusterReason: undefined }),
    initialClusterState: read.text('initial-cluster-state') as 'new' | 'existing',
    initialClusterToken: read.text('initial-cluster-token'),
    discovery,
    leaderPriority: read.number('leader-priority'),
    autopilot: readAutopilot(read),
    forceNewCluster: read.bool('force-new-cluster'),
    learnersMax: read.number('max-learners'),
    downgradeCheckMs: read.durationMs('downgrade-check-time'),
    initialElectionTickAdvance: read.bool('initial-election-tick-advance'),
    strictReconfigCheck: read.bool('strict-reconfig-check'),
    heartbeatMs: read.number('heartbeat-interval'),
    electionMs: read.number('election-timeout'),
    preVote: read.bool('pre-vote'),
    raftReadTimeoutMs: read.durationMs('raft-read-timeout'),
    raftWriteTimeoutMs: read.durationMs('raft-write-timeout'),
    snapshotCount: read.number('snapshot-count', snapshotCountDefault),
    snapshotCatchUpEntries: read.number('snapshot-catchup-entries', 5_000),
    walsMax: read.number('max-wals'),
    snapshotsMax: read.number('max-snapshots'),
    quotaBytes: read.number('quota-backend-bytes'),
    writeLimits: readWriteLimits(read),
    memoryLimitBytes: readMemoryLimit(read),
    backendBatchIntervalMs: read.durationMs('backend-batch-interval', batchIntervalMsDefault),
    backendBatchLimit: read.number('backend-batch-limit', 100_000),
    scrubIntervalMs: read.durationMs('scrub-interval'),
    continuesAfterDamage: read.bool('continue-after-damage'),
    txnOpsMax: read.number('max-txn-ops'),
    requestBytesMax: read.number('max-request-bytes'),
    concurrentStreamsMax: read.number('max-concurrent-streams'),
    ...readKeepalive(read),
    ...readCompaction(read, extra),
    ...readCorruptionChecks(read),
    autoDisarmNoSpace: read.bool('auto-disarm-nospace'),
    auditLog: read.text('audit-log'),
    tracing: readTracing(read),
    bootstrapDefragBytes: read.number('bootstrap-defrag-threshold-megabytes') * 1024 * 1024,
    compactionBatchLimit: read.number('compaction-batch-limit', 1_000),
    compactionSleepMs: read.durationMs('compaction-sleep-interval', 10),
    watchProgressIntervalMs: Math.max(100, read.durationMs('watch-progress-notify-interval', 600_000)),
    warningApplyMs: read.durationMs('warning-apply-duration', 100),
    warningUnaryMs: read.durationMs('warning-unary-request-duration', 300),
    clientTls: { ...readClientTls(read), ...extra.clientTls },
    peerTls: { ...readPeerTls(read), ...extra.peerTls },
    selfSignedValidityYears: readSelfSignedValidity(read, settings),
    ...readHttp(read),
    logLevel: read.text('log-level'),
    featureGates: gatesOf(read.text('feature-gates')),
    authToken: read.text('auth-token'),
    authTokenTtlSeconds: read.number('auth-token-ttl', 300),
    bcryptCost: read.number('bcrypt-cost'),
    initialAuth: readInitialAuth(read),
    unsafeNoFsync: read.bool('unsafe-no-fsync'),
    inMemory: extra.inMemory ?? false,
  };
  verify(config, read, settings);
  const flagProblem = unsupportedFlagProblem(settings);
  if (flagProblem !== undefined) refuse(flagProblem);
  return config;
}

function verify(config: MemberConfig, read: SettingReader, { warnings }: RawSettings): void {
  verifyTimes(config);
  if (
    read.isSet('listen-client-urls') &&
    !read.isSet('advertise-client-urls') &&
    read.source('listen-client-urls') !== 'file'
  ) {
    refuse(advertiseMissing, 'config/advertise');
  }
  const partProblem = problemWithTracing(config.tracing) ?? problemWithAutopilot(read);
  if (partProblem !== undefined) refuse(partProblem);
  verifyGates(config, warnings);
  const hashCheckMs = read.durationMs('compact-hash-check-time');
  if (hashCheckMs <= 0) refuse(`--compact-hash-check-time must be >0 (set to ${formatDuration(hashCheckMs)})`);
  if (config.name === 'default') {
    warnings.push({ level: 'warn', message: memberWarnings.defaultName, fields: { name: config.name } });
  }
  const problem = problemWithVersions(config.clientTls) ?? problemWithVersions(config.peerTls);
  if (problem !== undefined) refuse(problem);
}

/** The error text for `--listen-client-urls` without `--advertise-client-urls`. */
export const advertiseMissing = '--advertise-client-urls is required when --listen-client-urls is set explicitly';

function verifyUrls(read: SettingReader, { warnings }: RawSettings): void {
  const verifyBindable = (flag: string) => {
    for (const url of read.urls(flag))
      if (!isBindable(url)) refuse(`expected IP in URL for binding (${url.href})`, 'config/bind');
  };
  for (const flag of ['listen-peer-urls', 'listen-client-urls', 'listen-client-http-urls']) verifyBindable(flag);
  if (read.text('listen-client-http-urls') === '') {
    const message = memberWarnings.singlePort;
    warnings.push({ level: 'warn', message });
  }
  verifyBindable('listen-metrics-urls');
  verifyHosts(read);
}

/** Other members and clients must be able to connect to an advertised URL, so it needs a host. */
function verifyHosts(read: SettingReader): void {
  const texts = [
    ['initial-advertise-peer-urls', 'must be "host:port"'],
    ['advertise-client-urls', 'must be in the format "host:port", "unix:/path/to/socket" or "unixs:/path/to/socket"'],
  ] as const;
  for (const [flag, must] of texts) {
    const urls = read.urls(flag);
    const empty = urls.find((url) => url.host === '');
    if (empty === undefined) continue;
    const list = urls.map((url) => url.href).join(',');
    refuse(`--${flag} "${list}" ${must} (unexpected empty host (${empty.href}))`);
  }
}

function verifyBootstrap(read: SettingReader): void {
  const state = read.text('initial-cluster-state');
  if (state !== 'new' && state !== 'existing') refuse(`unexpected clusterState ${JSON.stringify(state)}`);
  const endpoints = read.text('discovery-endpoints');
  const methods = [initialClusterText(read), read.text('discovery-srv'), endpoints];
  if (methods.filter((method) => method !== '').length > 1) {
    refuse(
      'multiple discovery or bootstrap flags are set. Choose one of "initial-cluster", "discovery-endpoints" or "discovery-srv"',
      'config/bootstrap',
    );
  }
  if ((read.text('discovery-token') === '') !== (endpoints === '')) {
    refuse('both --discovery-token and --discovery-endpoints must be set');
  }
  if (endpoints !== '' && endpoints.split(',').some((endpoint) => endpoint.trim() === '')) {
    refuse('--discovery-endpoints must not contain empty endpoints');
  }
}

function verifyGates({ featureGates }: MemberConfig, warnings: RawSettings['warnings']): void {
  const checkpoint = featureGates.get('LeaseCheckpoint');
  const persist = featureGates.get('LeaseCheckpointPersist');
  if (checkpoint && !persist) {
    const message =
      'Detected that checkpointing is enabled without persistence. Consider enabling feature gate LeaseCheckpointPersist';
    warnings.push({ level: 'warn', message });
  }
  if (persist && !checkpoint) {
    refuse('enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint');
  }
}

function verifyTimes(config: MemberConfig): void {
  if (config.heartbeatMs === 0) refuse('--heartbeat-interval must be >0 (set to 0ms)');
  if (config.electionMs === 0) refuse('--election-timeout must be >0 (set to 0ms)');
  if (config.electionMs < 5 * config.heartbeatMs) {
    refuse(
      `--election-timeout[${config.electionMs}ms] should be at least as 5 times as --heartbeat-interval[${config.heartbeatMs}ms]`,
      'config/election',
    );
  }
  if (config.electionMs > 50_000) {
    refuse(`--election-timeout[${config.electionMs}ms] is too long, and should be set less than 50000ms`);
  }
}

function readInitialAuth(read: SettingReader): MemberConfig['initialAuth'] {
  const passwordFile = read.text('initial-root-password-file');
  return read.bool('initial-auth') || passwordFile !== '' ? { passwordFile } : undefined;
}
