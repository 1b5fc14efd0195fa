import { emptyBytes } from '@quorate/base';
import { type KeyRecord, type LeaseTtls, recordOf, type StoredKey, type Warnings } from '@quorate/transfer';
import { badArguments, badUsage } from '../../command-line/arguments.ts';
import { DifferenceExit, type Invocation } from '../../command-line/command.ts';
import { goQuote } from '../../command-line/go-text.ts';
import { LineWriter } from '../../command-line/line-writer.ts';
import { bytesOf } from '../../command-line/words.ts';
import { connectDestination } from '../destination.ts';
import { isPosition } from '../mirror/position.ts';
import { changedLines } from '../output/changed-lines.ts';
import { type Session, withSession } from '../session.ts';
import { type KeySource, leaseTtlsOf, pagesOf } from '../transfer/cluster.ts';
import { keyPairs } from '../transfer/key-pairs.ts';
import { warn, writeKeys } from '../transfer/write-keys.ts';

/** Yields the keys without their prefix. The position of a mirror is no difference. */
async function* relativeKeys(source: KeySource): AsyncGenerator<StoredKey, undefined> {
  for await (const page of pagesOf(source)) {
    for (const { key, value, lease } of page)
      if (!isPosition(value)) yield { key: key.subarray(source.prefix.length), value, lease };
  }
}

/** Opens both sides. The second one differs from the first one by its cluster, its prefix or its revision. */
async function withSides(
  invocation: Invocation,
  run: (session: Session, from: KeySource, to: KeySource) => Promise<void>,
): Promise<void> {
  const { args, flags } = invocation;
  const [prefix = '', otherPrefix = prefix] = args;
  const endpoints = flags.text('dest-endpoints');
  if (endpoints === '' && flags.isSet('dest-endpoints'))
    throw badArguments('--dest-endpoints is empty; for a destination in the same cluster, leave the flag out');
  const destination = endpoints === '' ? undefined : await connectDestination(invocation, endpoints);
  await withSession(invocation, async (session) => {
    const from = { client: session.client, prefix: bytesOf(prefix), revision: flags.integer('rev') || undefined };
    const to = { client: destination ?? session.client, prefix: bytesOf(otherPrefix), revision: undefined };
    try {
      await run(session, from, to);
    } catch (error) {
      throw session.failure(error);
    } finally {
      await destination?.close();
    }
  });
}

/** Prints which keys differ. It ends with code 1 if there is a difference, as `diff` does. */
export async function diff(invocation: Invocation): Promise<void> {
  if (invocation.args.length > 2) throw badUsage('diff takes a prefix and an optional prefix at the other side');
  const revision = invocation.flags.integer('dest-rev') || undefined;
  let differs = false;
  await withSides(invocation, async (session, from, to) => {
    if (from.prefix.equals(to.prefix) && from.revision === revision && haveSameEndpoint(from, to))
      throw badArguments('the keys would be compared with themselves; name another prefix, --rev or --dest-endpoints');
    differs = await printDifferences(session, from, { ...to, revision });
  });
  if (differs) throw new DifferenceExit();
}

function haveSameEndpoint(from: KeySource, to: KeySource): boolean {
  const addresses = ({ client }: KeySource): string[] =>
    client.endpoints.map((endpoint) => endpoint.replace(/^\w+:\/\/|\/$/g, '').replace(/^localhost:/, '127.0.0.1:'));
  return addresses(from).some((address) => addresses(to).includes(address));
}

/** Returns true if there is a difference. */
async function printDifferences(session: Session, from: KeySource, to: KeySource): Promise<boolean> {
  const { stdout } = session.program;
  const out = new LineWriter(stdout);
  const [fromTtls, toTtls] = [leaseTtlsOf(session, from.client), leaseTtlsOf(session, to.client)];
  const relative = { prefix: emptyBytes };
  let [hasKeys, differs] = [false, false];
  for await (const [before, after] of keyPairs(relative, relativeKeys(from), relative, relativeKeys(to))) {
    const lines = valueLines(before, after, stdout.isTTY === true);
    if (before !== undefined && after !== undefined && (before.lease !== after.lease || from.client !== to.client)) {
      const [first, second] = [await expiryOf(before, fromTtls), await expiryOf(after, toTtls)];
      if (first !== second) lines.push(`~ ${goQuote(before.key)} ${first} -> ${second}`);
    }
    hasKeys = true;
    differs ||= lines.length > 0;
    for (const line of lines) out.line(line);
    if (out.isFull || stdout.isTTY === true) await out.flush();
  }
  await out.flush();
  if (!hasKeys) warn(session.program, 'neither side has a key with its prefix');
  return differs;
}

function valueLines(before: StoredKey | undefined, after: StoredKey | undefined, isForPerson: boolean): string[] {
  if (before !== undefined && after !== undefined) {
    if (Buffer.compare(before.value, after.value) === 0) return [];
    const lines = isForPerson ? changedLines(before.value, after.value) : undefined;
    if (lines !== undefined) return [`~ ${goQuote(before.key)} changed lines:`, ...lines];
  }
  const line = (sign: string, side?: StoredKey) =>
    side ? [`${sign} ${goQuote(side.key)} ${goQuote(side.value)}`] : [];
  return [...line('-', before), ...line('+', after)];
}

async function expiryOf({ lease }: StoredKey, ttls: LeaseTtls): Promise<string> {
  if (lease === 0n) return 'no expiry';
  const seconds = await ttls.secondsOf(lease);
  return seconds === undefined ? 'ended lease' : `lease of ${seconds} s`;
}

/** Copies keys to another prefix or another cluster. */
export async function copy(invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  if (args.length === 0 || args.length > 2) throw badUsage('copy takes a prefix and an optional destination prefix');
  if (args.length === 1 && flags.text('dest-endpoints') === '') {
    throw badArguments('copy needs a destination prefix or --dest-endpoints');
  }
  await withSides(invocation, async (session, from, to) => {
    const ttls = flags.isOn('leases') ? leaseTtlsOf(session, from.client) : 'without';
    async function* records(warnings: Warnings): AsyncGenerator<KeyRecord> {
      for await (const { key, value, lease } of relativeKeys(from))
        yield await recordOf({ key: Buffer.concat([to.prefix, key]), value, lease }, ttls, warnings);
    }
    await writeKeys(session, to.client, 'copy', records, { originalLeases: 'never', dropsLeases: ttls === 'without' });
  });
}
