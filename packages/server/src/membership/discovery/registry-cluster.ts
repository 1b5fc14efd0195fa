import { backoffMs, type Clock, CodedError, delay, type Logger } from '@quorate/base';

export interface RegistryEntry {
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
}

/** The etcd cluster that stores the registry. All methods reject when it is unreachable; the caller retries. */
export interface Registry {
  get(key: string): Promise<string | undefined>;
  list(prefix: string): Promise<{ readonly entries: readonly RegistryEntry[]; readonly revision: number }>;
  put(key: string, value: string): Promise<void>;
  /** Resolves when a key with the prefix has changed after the revision, or may have changed. */
  changed(prefix: string, sinceRevision: number): Promise<void>;
}

export interface RegistryDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly registry: Registry;
}

export interface DiscoveryRequest {
  readonly token: string;
  readonly memberId: bigint;
  /** This member's entry for the initial cluster, `name=url,…`. */
  readonly self: string;
}

/** The pause between retries doubles from 2 seconds up to 2 to this power. */
const pauseMsMax = 256_000;

/*
 *     /_etcd/registry/<token>/_config/size          the initial number of members, written by the creator of the token
 *     /_etcd/registry/<token>/members/<member id>   name=url,…   of each member, in the order of the create revisions
 */

function refuse(problem: string): never {
  throw new CodedError('discovery/refused', `discovery: ${problem}`);
}

/**
 * Registers this member and waits until all members have registered. Retries without end while the registry is
 * unreachable.
 * @returns the initial cluster, `name=url,…`
 * @throws CodedError discovery/refused with etcd's text
 */
export async function joinByRegistry(deps: RegistryDeps, request: DiscoveryRequest): Promise<string> {
  const { logger, registry } = deps;
  const root = `/_etcd/registry/${request.token}`;
  const ownKey = `${root}/members/${request.memberId.toString(16)}`;
  const retryLoop = new RetryLoop(deps);
  try {
    await retryLoop.run('cluster status check', () => checkCluster(deps, root, ownKey));
    await retryLoop.run('register member itself', () => registry.put(ownKey, request.self));
    logger.info('register member itself successfully', { memberKey: ownKey, memberInfo: request.self });
    for (;;) {
      const { size, members, revision } = await retryLoop.run('cluster status check', () =>
        checkCluster(deps, root, ownKey),
      );
      const counts = { clusterSize: size, 'found-peers': members.length };
      if (members.length >= size) {
        logger.info('found all needed peers from discovery service', counts);
        const cluster = members
          .slice(0, size)
          .map(({ value }) => value)
          .join(',');
        logger.info('discovery joined cluster successfully', { cluster });
        return cluster;
      }
      logger.info('waiting for peers from discovery service', counts);
      await retryLoop.run('watch of members', () => registry.changed(`${root}/members/`, revision));
    }
  } catch (error) {
    const { message } = error as Error;
    logger.error('discovery failed to join cluster', { error: message });
    throw new CodedError('discovery/refused', `failed to join discovery cluster (${message})`);
  }
}

interface Registered {
  readonly size: number;
  /** The members in the order of their registration. */
  readonly members: readonly RegistryEntry[];
  readonly revision: number;
}

/**
 * Reads the registered members.
 * @throws CodedError discovery/refused when the cluster is full or the size is invalid
 */
async function checkCluster({ logger, registry }: RegistryDeps, root: string, ownKey: string): Promise<Registered> {
  const text = await registry.get(`${root}/_config/size`);
  if (text === undefined) refuse('size key not found');
  const size = /^[+-]?\d+$/.test(text) ? Number(text) : 0;
  if (size <= 0) refuse('size key is bad');
  const { entries, revision } = await registry.list(`${root}/members/`);
  const members = entries
    .filter(({ key, value }) => {
      const isValid = value.includes('=');
      const shown = { memberKey: key, memberInfo: value };
      if (isValid) logger.info('found peer from discovery service', shown);
      else logger.warn('invalid peer info returned from discovery service', shown);
      return isValid;
    })
    .sort((a, b) => a.createRevision - b.createRevision);
  const own = members.findIndex(({ key }) => key === ownKey);
  if ((own < 0 ? members.length : own) >= size) refuse('cluster is full');
  return { size, members, revision };
}

/** Repeats a step until it succeeds or is rejected, with growing pauses. */
class RetryLoop {
  private readonly deps: RegistryDeps;
  private failures = 0;

  constructor(deps: RegistryDeps) {
    this.deps = deps;
  }

  async run<R>(reason: string, step: () => Promise<R>): Promise<R> {
    for (;;) {
      try {
        const result = await step();
        this.failures = 0;
        return result;
      } catch (error) {
        if (error instanceof CodedError && error.code === 'discovery/refused') throw error;
        const pauseMs = backoffMs(2_000, ++this.failures, pauseMsMax);
        const { message } = error as Error;
        this.deps.logger.warn('retry connecting to discovery service', {
          reason,
          backoff: `${pauseMs / 1_000}s`,
          error: message,
        });
        await delay(this.deps.clock, pauseMs);
      }
    }
  }
}
