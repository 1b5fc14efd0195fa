import { etcdserverpb } from '@quorate/api';
import { utf8ToBytes } from '@quorate/base';
import { connect, fill } from './loads.ts';
import type { Server } from './servers.ts';

/** The delay of a 10 ms timer of the server during a long operation, in milliseconds. */
export interface LoopDelay {
  readonly name: string;
  readonly p999: number;
  readonly max: number;
  readonly tookMs: number;
}

const { CompactionRequest, CompactionResponse, RangeRequest, SnapshotRequest } = etcdserverpb;
const keys = 1_000_000;
const timeoutMs = 300_000;

/** Reads the delays since the last read. The metric of the server restarts with each read. */
export async function readDelays(server: Server): Promise<{ p999: number; max: number }> {
  const text = await (await fetch(`${server.url}/metrics`)).text();
  const read = (quantile: string) =>
    Number(new RegExp(`^quorate_event_loop_delay_seconds\\{quantile="${quantile}"\\} (\\S+)$`, 'm').exec(text)?.[1]) *
    1000;
  return { p999: read('0.999'), max: read('1') };
}

async function measure(server: Server, name: string, run: () => Promise<void>): Promise<LoopDelay> {
  // Waits until the commits and garbage collections of the previous load are complete.
  await new Promise((resolve) => setTimeout(resolve, 3_000));
  await readDelays(server);
  const startMs = performance.now();
  await run();
  return { name, ...(await readDelays(server)), tookMs: performance.now() - startMs };
}

/**
 * Measures a range over a million keys, a compaction of a million revisions, a snapshot of more than 1 GiB, and a hash
 * of it.
 */
export async function measureLoopDelays(server: Server): Promise<LoopDelay[]> {
  const client = connect(server.port);
  const prefix = 'loop/';
  const all = { key: utf8ToBytes(prefix), rangeEnd: utf8ToBytes('loop0') };
  const delays: LoopDelay[] = [];
  const options = { timeoutMs: timeoutMs };
  await fill(server.port, { keys, prefix, value: new Uint8Array(256).fill(0x78) });
  delays.push(
    await measure(server, 'loop-range', async () => {
      const response = await client.unary(
        '/etcdserverpb.KV/Range',
        RangeRequest.encode(RangeRequest.create(all)),
        options,
      );
      if (response.length < keys * 256) throw new Error(`the range returned ${response.length} bytes`);
    }),
  );
  await fill(server.port, { keys, prefix, value: new Uint8Array(1000).fill(0x79) });
  const count = await client.unary(
    '/etcdserverpb.KV/Range',
    RangeRequest.encode(RangeRequest.create({ ...all, limit: 1 })),
    options,
  );
  const revision = etcdserverpb.RangeResponse.decode(count).header?.revision ?? 0;
  delays.push(
    await measure(server, 'loop-compaction', async () => {
      const request = CompactionRequest.encode(CompactionRequest.create({ revision, physical: true }));
      CompactionResponse.decode(await client.unary('/etcdserverpb.KV/Compact', request, options));
    }),
  );
  let bytes = 0;
  delays.push(
    await measure(server, 'loop-snapshot', () => {
      const stream = client.stream('/etcdserverpb.Maintenance/Snapshot', options);
      return new Promise((resolve, reject) => {
        stream.onMessage((message) => {
          bytes += message.length;
        });
        stream.onEnd(({ code, message }) => (code === 0 ? resolve() : reject(new Error(message))));
        stream.write(SnapshotRequest.encode(SnapshotRequest.create()));
        stream.end();
      });
    }),
  );
  if (bytes < 2 ** 30) throw new Error(`the snapshot has only ${bytes} bytes`);
  delays.push(
    await measure(server, 'loop-hash', async () => {
      await client.unary('/etcdserverpb.Maintenance/HashKV', new Uint8Array(0), options);
    }),
  );
  client.close();
  return delays;
}
