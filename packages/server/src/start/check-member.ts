import { join } from 'node:path';
import { type Clock, type Disk, type Logger, messageOf } from '@quorate/base';
import {
  checkWritableFile,
  checkWritableFolder,
  NameResolver,
  NodeClock,
  NodeDisk,
  NodeRandom,
  sha1,
} from '@quorate/base/node';
import { type DirectoryState, hasLog, withAdvice } from '@quorate/recovery';
import { checkWalDirectory, type DataDirectoryLayout, isLogLocked, layoutOf } from '@quorate/storage';
import { checkOutput } from '@quorate/telemetry/node';
import { isSecure, type MemberUrl } from '@quorate/text-formats';
import type { TlsMaterial } from '@quorate/tls/node';
import { probeAddresses } from '@quorate/transport/node';
import type { MemberConfig } from '../config/config.ts';
import { verifyJoin } from '../config/verify-bootstrap.ts';
import { wantsToFound } from '../member/open-piloted-member.ts';
import { decideOpening, inspectMemberDirectory } from '../membership/bootstrap/decide-opening.ts';
import { checkInitialCluster, describeNewCluster } from '../membership/bootstrap/first-start.ts';
import { readValidRootPassword } from '../membership/initial-auth.ts';
import { addressesOf, addressOf, checkClientAddresses } from './client-listeners.ts';
import { findBySrvRecords } from './find-cluster.ts';
import { openClientTls, openPeerTls } from './open-tls.ts';
import { checkRestrictions, checkRetention, clientUrlsOf, readCredentials } from './settings-checks.ts';

/** The options of {@link checkMember}. */
export interface CheckOptions {
  /** It gets the warnings. */
  readonly logger: Logger;
  /** Returns false if the process that has this database open is known not to listen on the port. */
  readonly mayListenOn: (database: string, port: number) => boolean;
}

interface Platform {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly logger: Logger;
}

const dryRun = { dryRun: true } as const;

/**
 * Makes the checks of a start that need neither the content of the database nor other members. It listens on no port,
 * and changes no file. A member may be running on the same data directory.
 * @throws the first error that would stop the start
 */
export async function checkMember(given: MemberConfig, { logger, mayListenOn }: CheckOptions): Promise<void> {
  const platform = { clock: new NodeClock(), disk: new NodeDisk(), random: new NodeRandom(), logger };
  checkRestrictions(given);
  const config = await findBySrvRecords(platform, given);
  const peerTls = await openPeerTls(logger, config, dryRun);
  const clientTls = await openClientTls(logger, config, clientUrlsOf(config), config.listenMetricsUrls, dryRun);
  warnOfMissingNames(logger, peerTls, config.advertisePeerUrls);
  warnOfMissingNames(logger, clientTls, config.advertiseClientUrls);
  checkClientAddresses(config);
  const layout = layoutOf(config.dataDir, config.walDir);
  const isRunning = await isLogLocked(platform.disk, layout.wal);
  // Unlike a client port, a peer port cannot serve two schemes.
  const peerUrls = [...new Map(config.listenPeerUrls.map((url) => [url.href, url])).values()];
  await probeAddresses(
    [peerUrls.map(addressOf), addressesOf(clientUrlsOf(config)), addressesOf(config.listenMetricsUrls)],
    (port) => isRunning && mayListenOn(layout.database, port),
  );
  checkRetention(config);
  if (config.auditLog !== '') checkOutput(config.auditLog);
  const { initialRootPassword: rootPassword, passwords } = await readCredentials(platform, config);
  const founds = await checkDirectory(platform, config, layout);
  if (founds && rootPassword !== undefined) await readValidRootPassword({ rootPassword, passwords });
}

/** Such a member starts, and a client that uses another name can even reach it. So this is only a warning. */
function warnOfMissingNames(logger: Logger, tls: TlsMaterial | undefined, advertised: readonly MemberUrl[]): void {
  if (tls === undefined || tls.settings.autoTls) return;
  for (const url of advertised) {
    if (!isSecure(url) || url.scheme === 'unixs' || tls.isValidFor(url.host)) continue;
    logger.warn(`the certificate ${tls.settings.certFile} is not valid for the advertised URL ${url.href}`, {
      advice: `Others reject the certificate there. Add ${url.host} to its alternative names.`,
    });
  }
}

/** @returns true if the member would found a new cluster */
async function checkDirectory(platform: Platform, config: MemberConfig, layout: DataDirectoryLayout): Promise<boolean> {
  await checkWriteAccess(platform.disk, layout);
  const state = await inspectMemberDirectory(platform, config);
  if (mayRepair(state, config)) {
    const problem = state.kind === 'damaged' ? state.damage.text : messageOf(state.error);
    platform.logger.warn('the start would first have to repair the data directory', { problem });
    return false;
  }
  try {
    const opening = decideOpening(state, config);
    if (hasLog(state)) return false;
    await checkWalDirectory(platform.disk, layout.wal);
    // A recovery has chosen the cluster, so the flags do not describe it.
    return opening.join === undefined && (await checkFirstStart(platform, config));
  } catch (error) {
    throw withAdvice(error);
  }
}

async function checkWriteAccess(disk: Disk, { root, member, snap, wal, database }: DataDirectoryLayout): Promise<void> {
  for (const folder of [root, member, snap, wal]) checkWritableFolder(folder);
  checkWritableFile(database, true);
  const lastSegment = (await disk.exists(wal)) && (await disk.list(wal)).findLast((name) => name.endsWith('.wal'));
  if (lastSegment) checkWritableFile(join(wal, lastSegment));
}

/** Only an attempt shows whether a repair succeeds. */
function mayRepair(
  state: DirectoryState,
  { autopilot, continuesAfterDamage }: MemberConfig,
): state is Extract<DirectoryState, { kind: 'damaged' | 'incomplete' }> {
  if (state.kind === 'damaged') return autopilot !== undefined || continuesAfterDamage === true;
  if (state.kind !== 'incomplete' || state.program === 'restore') return false;
  return state.program === 'autopilot' ? autopilot !== undefined : continuesAfterDamage === true;
}

/** @returns true if the flags describe a new cluster */
async function checkFirstStart(platform: Platform, config: MemberConfig): Promise<boolean> {
  const { autopilot, discovery, initialClusterState } = config;
  if (discovery.v3.endpoints.length > 0) {
    const { ClientRegistry } = await import('./client-registry.ts');
    await (await ClientRegistry.open(discovery.v3)).close();
    return true;
  }
  checkInitialCluster(config);
  if (autopilot === undefined ? initialClusterState !== 'new' : !wantsToFound({ ...config, autopilot })) {
    if (autopilot === undefined) verifyJoin(config);
    return false;
  }
  const resolver = new NameResolver();
  await describeNewCluster({ ...platform, sha1, resolver }, config).finally(() => resolver.cancel());
  return true;
}
