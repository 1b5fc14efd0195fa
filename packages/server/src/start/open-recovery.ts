import { mkdtemp, readdir, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type CleanupStack, type Logger, noMetrics } from '@quorate/base';
import { NameResolver, NodeClock, NodeDisk, NodeRandom, sha1, sha256 } from '@quorate/base/node';
import { makePeerClient } from '@quorate/rafthttp';
import { NodePeerDialer, probePeer } from '@quorate/rafthttp/node';
import { type DataDirectoryLayout, layoutOf } from '@quorate/storage';
import { makeBcryptHashing } from '../auth/node/bcrypt-hashing.ts';
import type { MemberConfig } from '../config/config.ts';
import { MemberRecovery, type MemberRecoveryDeps, type MemberRecoveryOptions } from '../recovery/member-recovery.ts';
import { giveIfEmpty, nearestExisting, ownerOf } from './directory-owner.ts';
import { readJoinToken } from './join-token.ts';
import { openPeerTls } from './open-tls.ts';

const dialTimeoutMs = 2_000;

/** Prepares the recovery of a member on this machine. Closing `cleanup` releases the directory and the connections. */
export async function openRecovery(
  { logger, withMembership }: Pick<MemberRecoveryDeps, 'logger' | 'withMembership'>,
  config: MemberConfig,
  options: MemberRecoveryOptions,
  cleanup: CleanupStack,
): Promise<MemberRecovery> {
  const clock = new NodeClock();
  const layout = layoutOf(config.dataDir, config.walDir);
  const { root, member } = layout;
  const owner =
    (await ownerOf(member)) ?? (await ownerOf(root)) ?? options.serviceUser ?? (await ownerOf(nearestExisting(root)));
  const tls = await openTls(logger, config, cleanup);
  const dialer = cleanup.add(new NodePeerDialer({ dialTimeoutMs, ...(tls && { tls }) }));
  const deps: MemberRecoveryDeps = {
    clock,
    logger,
    withMembership,
    sha1,
    sha256,
    modifiedMs,
    isSameFile,
    disk: new NodeDisk({ owner }),
    prepare: async () => {
      for (const directory of [root, layout.wal]) await giveIfEmpty(directory, owner);
    },
    makeScratch: () => makeScratch(cleanup),
    passwords: { hashNow: (password) => makeBcryptHashing(config.bcryptCost, logger).hashNow(password) },
    random: new NodeRandom(),
    metrics: noMetrics,
    resolver: cleanup.add(new NameResolver(), (resolver) => resolver.cancel()),
    peerClient: makePeerClient({ clock, dialer }),
    probe: (url) => probePeer(url, dialTimeoutMs),
    joinToken: await readJoinToken(config.autopilot?.joinTokenFile ?? ''),
    // The call that has failed rejects too.
    onFatal: () => {},
  };
  return cleanup.add(new MemberRecovery(deps, config, options));
}

/** A self-signed certificate must not change the data directory. */
async function openTls(logger: Logger, config: MemberConfig, cleanup: CleanupStack) {
  if (!config.peerTls.autoTls) return openPeerTls(logger, config);
  return openPeerTls(logger, { ...config, dataDir: await makeScratch(cleanup) });
}

async function makeScratch(cleanup: CleanupStack): Promise<string> {
  return cleanup.add(await mkdtemp(join(tmpdir(), 'quorate-')), (path) => rm(path, { recursive: true }));
}

async function isSameFile(path: string, other: string): Promise<boolean> {
  const [one, two] = await Promise.all(
    [path, other].map((each) => stat(each, { bigint: true }).catch(() => undefined)),
  );
  return one !== undefined && one.dev === two?.dev && one.ino === two.ino;
}

async function modifiedMs({ database, wal }: DataDirectoryLayout): Promise<number | undefined> {
  const segments = (await readdir(wal).catch(() => [])).filter((name) => name.endsWith('.wal'));
  const paths = [database, ...segments.map((name) => join(wal, name))];
  const found = await Promise.all(
    paths.map((path) =>
      stat(path).then(
        ({ mtimeMs }) => [mtimeMs],
        () => [],
      ),
    ),
  );
  return found.flat().sort((a, b) => b - a)[0];
}
