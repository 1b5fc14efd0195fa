import { messageOf } from '@quorate/base';
import { sleep } from '@quorate/base/node';
import { type Client, CompactedError } from '@quorate/client';
import { ExitError, exitCodes } from '../../command-line/command.ts';
import { Copier } from './copier.ts';
import { isFutureRevision, planStart, type StartOptions } from './plan-start.ts';
import { Destination, PositionChangedError } from './position.ts';
import { type Sides, withoutTimeout } from './sides.ts';

/** A waiting process continues this long after the writing process has died. */
const writerTtlSeconds = 5;
const pauseMs = 250;

interface MirrorDeps {
  readonly sides: Sides;
  readonly onCopied: (keys: number) => void;
  readonly warn: (message: string) => void;
}

/** Runs a mirror, and starts it again from the stored position after a restore or a compaction. */
export async function runMirror(
  { sides, onCopied, warn }: MirrorDeps,
  options: StartOptions & { readonly operationsMax: number },
): Promise<never> {
  const { positionKey, target } = sides;
  const { operationsMax } = options;
  for (let destination: Destination | undefined; ; await sleep(pauseMs)) {
    const ending = new AbortController();
    const { signal } = ending;
    const lease = positionKey && (await target.client.grantLease(writerTtlSeconds, withoutTimeout));
    const settings = { positionKey, writer: lease?.id ?? 0n, operationsMax, call: { ...withoutTimeout, signal } };
    destination = new Destination(target.client, settings, destination?.position);
    let hasPlan = false;
    try {
      const stored = await destination.load();
      const { writer } = destination;
      const { position, stale } = await planStart(sides, stored, options, () => checkNoRival(target.client, writer));
      hasPlan = true;
      await new Copier({ sides, destination, onCopied }, { position, operationsMax }).run(stale, signal);
    } catch (error) {
      ending.abort();
      // No later start can read a compacted `--rev`.
      const isCompacted = error instanceof CompactedError && (hasPlan || options.firstRevision === 0);
      if (!(isCompacted || isFutureRevision(error) || error instanceof PositionChangedError)) throw error;
      await lease?.revoke(withoutTimeout);
      const writer = error instanceof PositionChangedError ? error.writer : undefined;
      if (await isRunning(target.client, writer)) {
        warn('another mirror has written the same --position-key, so this mirror waits until that mirror ends');
        while (await isRunning(target.client, writer)) await sleep(pauseMs);
      } else warn(`${messageOf(error)}; the mirror compares the keys again`);
    }
  }
}

/** Mirrors of different sources have one default key if their endpoints look alike, as `localhost` does. */
async function checkNoRival(client: Client, writer: bigint | undefined): Promise<void> {
  // The lease of a process that has died ends within its TTL.
  for (let waitedMs = 0; await isRunning(client, writer); waitedMs += pauseMs) {
    if (waitedMs > (writerTtlSeconds + 2) * 1000)
      throw new ExitError(
        exitCodes.failure,
        'a running mirror of another source keeps its position in the same key. Nothing was changed. Give this mirror its own --position-key',
      );
    await sleep(pauseMs);
  }
}

const isRunning = async (client: Client, writer: bigint | undefined): Promise<boolean> =>
  writer !== undefined && (await client.leases.timeToLive(writer, withoutTimeout)).grantedSeconds > 0;
