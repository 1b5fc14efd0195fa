import { CodedError, delay, hasCode, reasonOf, silentLogger } from '@quorate/base';
import { NodeClock, usesV8 } from '@quorate/base/node';
import { openStandardError } from '@quorate/telemetry/node';
import { isSecure, ProblemLog, printable } from '@quorate/text-formats';
import type { TlsSettings } from '@quorate/tls';
import { type MemberConfig, makeConfig } from '../config/config.ts';
import { flags } from '../config/flag-table.ts';
import { flagNameOf, ignoredRestriction } from '../config/ignored-restrictions.ts';
import { flagHint } from '../config/name-hints.ts';
import { emptySettings, type RawSettings } from '../config/parse.ts';
import { checkValue } from '../config/values.ts';
import { AdvisedCommands } from './advised-commands.ts';
import { type CheckedOptions, checkOptions } from './check-options.ts';
import { hostLogger } from './host-logger.ts';
import type { QuorateOptions, QuorateWorkerOptions } from './quorate-options.ts';
import { type RunningMember, startMember } from './start-member.ts';
import { type EmbeddedMember, endpointsOf, withClients } from './with-clients.ts';
import { startInWorker } from './worker/start-in-worker.ts';

const predecessorPollMs = 250;
const byName = new Map(flags.map((flag) => [flag.name, flag]));

/** Starts a member in a worker thread. Resolves when the member serves clients. */
export function startQuorate(options: QuorateWorkerOptions): Promise<EmbeddedMember>;
/**
 * Starts a member in this process. Resolves when the member serves clients.
 *
 * ```ts
 * const member = await startQuorate({ inMemory: true });
 * await member.client().put('greeting', 'hello');
 * console.log(member.clientUrls); // for any etcd client
 * await member.stop();
 * ```
 *
 * Rejects with a CodedError `embed/option` or `embed/flag` for an unknown or invalid option or flag. Rejects with a
 * UsageError for contradictory settings. Disk errors also reject the call.
 */
export function startQuorate(options?: QuorateOptions): Promise<EmbeddedMember & RunningMember>;
export async function startQuorate(options: QuorateOptions = {}): Promise<EmbeddedMember> {
  // Otherwise the member would start, and later end the program from a timer.
  const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
  if (usesV8 && (major < 26 || (major === 26 && minor < 4)))
    throw new CodedError('embed/runtime', `Node.js 26.4 or newer is required, and this is ${process.versions.node}`);
  const checked = checkOptions(options);
  const settings = settingsOf(checked);
  const { disk, inMemory = disk !== undefined } = checked;
  const { clientTls = {}, peerTls = {} } = checked;
  const withoutPeers = !settings.values.has('listen-peer-urls');
  const embedding = { inMemory, withoutPeers, clientTls, peerTls, compactsAtQuota: true };
  const config = makeConfig(settings, embedding);
  refuseUnusedTls(config, checked);
  const logger = checked.logger ?? (checked.quiet ? silentLogger : problemLogOf(config));
  const commands = new AdvisedCommands(config);
  let isStarted = false;
  const onFatal = (error: unknown) => {
    commands.completeError(error);
    if (checked.onFatal !== undefined) checked.onFatal(error);
    // Before that, the start rejects with the error.
    else if (isStarted) throw error;
  };
  const log = logger === silentLogger ? 'nothing' : logger instanceof ProblemLog ? 'problems' : 'all';
  const start = {
    logger: log === 'nothing' ? logger : hostLogger(logger, commands.complete),
    onFatal,
    signal: checked.signal,
    ...(disk === undefined ? {} : { disk }),
  };
  const running = await startWhenFree(checked, () =>
    checked.worker ? startInWorker([settings, embedding], log, start) : startMember(config, start),
  ).catch((error: unknown) => Promise.reject(commands.completeError(error)));
  isStarted = true;
  commands.endpoint = endpointsOf(running)[0] ?? commands.endpoint;
  return withClients(running, config.clientTls);
}

/** Repeats the start while the process that this one replaces still has the ports or the directory. */
async function startWhenFree<Started>(
  { predecessorWaitMs = 0, signal }: CheckedOptions,
  start: () => Promise<Started>,
): Promise<Started> {
  const clock = new NodeClock();
  const endMs = clock.nowMs() + predecessorWaitMs;
  for (;;) {
    try {
      return await start();
    } catch (error) {
      const isHeld = reasonOf(error) === 'EADDRINUSE' || hasCode(error, 'datadir/locked');
      if (!isHeld || clock.nowMs() >= endMs) throw error;
    }
    await delay(clock, predecessorPollMs);
    signal?.throwIfAborted();
  }
}

function problemLogOf({ name }: MemberConfig): ProblemLog {
  const output = openStandardError();
  const write = (line: string) => output.write(`quorate member ${printable(name)}: ${line}\n`);
  return new ProblemLog(write, () => performance.now());
}

function settingsOf(options: CheckedOptions): RawSettings {
  const settings = emptySettings();
  const set = (name: string, value: string) => {
    settings.values.set(name, value);
    settings.sources.set(name, 'flag');
  };
  const scheme = configuresTls(options.clientTls) ? 'https' : 'http';
  const clientUrls = (options.clientUrls ?? [`${scheme}://127.0.0.1:0`]).join(',');
  set('listen-client-urls', clientUrls);
  set('advertise-client-urls', clientUrls);
  if (options.peerUrls !== undefined) {
    set('listen-peer-urls', options.peerUrls.join(','));
    set('initial-advertise-peer-urls', options.peerUrls.join(','));
  }
  if (options.dataDir !== undefined) set('data-dir', options.dataDir);
  else if (options.inMemory || options.disk !== undefined) set('data-dir', '/data');
  if (options.memoryLimit !== undefined) set('memory-limit', String(options.memoryLimit));
  if (options.autopilot !== undefined) set('autopilot', String(options.autopilot));
  for (const [name, value] of Object.entries(options.flags)) set(name, checkFlag(name, value));
  const isFound = ['initial-cluster', 'discovery-srv', 'discovery-endpoints', 'join'].some((name) =>
    settings.values.has(name),
  );
  if (options.peerUrls !== undefined && !isFound) {
    // The default of the flag has the default peer URL, which would be wrong here.
    const name = settings.values.get('name') || 'default';
    const advertised = settings.values.get('initial-advertise-peer-urls') ?? '';
    set(
      'initial-cluster',
      advertised
        .split(',')
        .map((url) => `${name}=${url}`)
        .join(','),
    );
  }
  return settings;
}

/** Returns the value in canonical form. @throws CodedError `embed/flag` */
function checkFlag(name: string, value: string): string {
  const flag = byName.get(name);
  if (!flag) {
    const hint = flagHint(name)?.replaceAll('--', '');
    throw new CodedError('embed/flag', `there is no flag ${name}${hint === undefined ? '' : `; ${hint}`}`);
  }
  const checked = checkValue(flag, value);
  if (!('reason' in checked)) return checked.value;
  throw new CodedError('embed/flag', `flag ${name} does not take ${value}: ${checked.reason}`);
}

function configuresTls(tls: Partial<TlsSettings> = {}): boolean {
  return Boolean(tls.certFile || tls.keyFile || tls.trustedCaFile || tls.clientCertAuth || tls.autoTls);
}

/** A program that configures TLS must not serve plain text by mistake. @throws CodedError `embed/option` */
function refuseUnusedTls(config: MemberConfig, { clientTls, peerTls }: CheckedOptions): void {
  const { listenClientUrls, listenClientHttpUrls, listenMetricsUrls, listenPeerUrls } = config;
  const checks = [
    { option: 'clientTls', tls: clientTls, urls: [...listenClientUrls, ...listenClientHttpUrls, ...listenMetricsUrls] },
    // Certificate authorities may be set only for connections to other members.
    { option: 'peerTls', tls: { ...peerTls, trustedCaFile: '' }, urls: listenPeerUrls },
  ];
  for (const { option, tls, urls } of checks) {
    if (!configuresTls(tls) || urls.length === 0 || urls.some(isSecure)) continue;
    const list = option.replace('Tls', 'Urls');
    const problem = `${option} has no effect, since none of ${list} begins with https`;
    throw new CodedError('embed/option', `${problem}: use ${urls[0]?.href.replace(/^(http|unix):/, '$1s:')}`);
  }
  const options = { clientTls, peerTls };
  const ignored = ignoredRestriction(config, (port, key) =>
    Object.keys(options[port] ?? {}).length > 0 ? `${port}.${key}` : flagNameOf(port, key),
  );
  if (ignored !== undefined) throw new CodedError('embed/option', ignored);
}
