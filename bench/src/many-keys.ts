import { etcdserverpb } from '@quorate/api';
import { nextBelow, SeededRandom, utf8ToBytes } from '@quorate/base';
import { type Case, type Figure, waitForBackgroundWork } from './cases.ts';
import { connect, fill } from './loads.ts';
import type { Server } from './servers.ts';

const { RangeRequest, RangeResponse } = etcdserverpb;

const countBody = RangeRequest.encode(
  RangeRequest.create({ key: utf8ToBytes('keys/'), rangeEnd: utf8ToBytes('keys0'), countOnly: true }),
);
const mebibyte = 2 ** 20;

/** Returns the cases for one member with this number of keys. The order of the writes changes the work of a start. */
export function manyKeysCases(keys: number, valueBytes: number): Case[] {
  if (!Number.isSafeInteger(keys) || keys < 1) throw new Error('--keys needs a positive number, such as 10000000');
  if (!Number.isSafeInteger(valueBytes) || valueBytes < 0) throw new Error('--value-bytes needs a number, such as 100');
  const value = new Uint8Array(valueBytes).fill(0x78);
  return (['sorted', 'random'] as const).map((order) => ({
    name: order,
    meaning: `memory, a count and a start after a kill, with ${keys} keys of ${valueBytes} bytes that were written in ${order} order`,
    run: async (server) => {
      await fill(server.port, {
        keys,
        prefix: 'keys/',
        value,
        ...(order === 'random' ? { numbers: shuffled(keys) } : {}),
      });
      return (await measure(server, keys)).map((figure) => ({ ...figure, name: `${order} ${figure.name}` }));
    },
  }));
}

async function measure(server: Server, keys: number): Promise<Figure[]> {
  await waitForBackgroundWork();
  const residentBytes = server.residentBytes();
  const countMs = await timeCount(server, keys);
  const restarted = await server.restartAfterKill();
  try {
    const { cpuMs, peakBytes } = restarted.usage();
    // A start that has lost keys must not count as fast.
    await timeCount(restarted, keys);
    return [
      { name: 'resident', value: residentBytes / mebibyte, unit: 'MiB' },
      { name: 'count', value: countMs, unit: 'ms' },
      { name: 'start after a kill', value: restarted.startMs, unit: 'ms' },
      { name: 'start, processor time', value: cpuMs, unit: 'ms' },
      { name: 'start, peak memory', value: peakBytes / mebibyte, unit: 'MiB' },
    ];
  } finally {
    await restarted.stop();
  }
}

/** Returns the shortest time of three counts of all keys. @throws Error if the server counts another number */
async function timeCount({ kind, port }: Server, keys: number): Promise<number> {
  const client = connect(port);
  const times: number[] = [];
  try {
    while (times.length < 3) {
      const startMs = performance.now();
      const { count } = RangeResponse.decode(await client.unary('/etcdserverpb.KV/Range', countBody));
      times.push(performance.now() - startMs);
      if (count !== keys) throw new Error(`${kind} counts ${count} of ${keys} keys`);
    }
  } finally {
    client.close();
  }
  return Math.min(...times);
}

/** Returns the numbers below `count` in a random order, which is the same in each run. */
function shuffled(count: number): Uint32Array {
  const random = new SeededRandom(42);
  const numbers = new Uint32Array(count);
  for (let i = 0; i < count; i++) {
    const other = nextBelow(random, i + 1);
    numbers[i] = numbers[other] as number;
    numbers[other] = i;
  }
  return numbers;
}
