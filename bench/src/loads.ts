import { etcdserverpb } from '@quorate/api';
import { SeededRandom, silentLogger, utf8FromBytes, utf8ToBytes } from '@quorate/base';
import { NodeClock, NodeRandom } from '@quorate/base/node';
import type { GrpcClient } from '@quorate/transport';
import { createGrpcClient } from '@quorate/transport/node';

const { PutRequest, RequestOp, TxnRequest, WatchRequest, WatchCreateRequest, WatchResponse } = etcdserverpb;
const paths = {
  put: '/etcdserverpb.KV/Put',
  txn: '/etcdserverpb.KV/Txn',
  watch: '/etcdserverpb.Watch/Watch',
  grant: '/etcdserverpb.Lease/LeaseGrant',
  keepAlive: '/etcdserverpb.Lease/LeaseKeepAlive',
};

export function connect(port: number): GrpcClient {
  const deps = { clock: new NodeClock(), logger: silentLogger, random: new NodeRandom() };
  return createGrpcClient(deps, { address: `127.0.0.1:${port}` });
}

/**
 * Makes `count` calls, with up to `inFlight` of them at a time.
 * @throws Error when one fails
 */
export function runCalls(
  count: number,
  inFlight: number,
  call: (i: number, done: (code: number, message: string) => void) => void,
): Promise<void> {
  return new Promise((resolve, reject) => {
    let started = 0;
    let finished = 0;
    const next = () => {
      if (started >= count) return;
      call(started++, (code, message) => {
        if (code !== 0) {
          reject(new Error(`call failed with ${code}: ${message}`));
          return;
        }
        finished++;
        if (finished === count) resolve();
        else next();
      });
    };
    for (let i = 0; i < Math.min(inFlight, count); i++) next();
  });
}

export interface FillOptions {
  readonly keys: number;
  readonly prefix: string;
  /** Writes only this key. */
  readonly exactKey?: Uint8Array;
  /** The numbers of the keys in the order of their writes. By default the numbers ascend. */
  readonly numbers?: Uint32Array;
  readonly value: Uint8Array;
}

const putsPerTxnMax = 100;
/** Servers accept requests of 1.5 MiB. */
const txnBytesMax = 1_000_000;

/** Writes `keys` different keys, up to a hundred per transaction. */
export async function fill(port: number, options: FillOptions): Promise<void> {
  const client = connect(port);
  const putsPerTxn = Math.max(1, Math.min(putsPerTxnMax, Math.floor(txnBytesMax / options.value.length)));
  const put = (i: number) => {
    const key =
      options.exactKey ?? utf8ToBytes(`${options.prefix}${String(options.numbers?.[i] ?? i).padStart(10, '0')}`);
    return RequestOp.create({ requestPut: PutRequest.create({ key, value: options.value }) });
  };
  await runCalls(Math.ceil(options.keys / putsPerTxn), 8, (txn, done) => {
    const count = Math.min(putsPerTxn, options.keys - txn * putsPerTxn);
    const success = Array.from({ length: count }, (_, i) => put(txn * putsPerTxn + i));
    client.unaryCallback(paths.txn, TxnRequest.encode(TxnRequest.create({ success })), {}, done);
  });
  client.close();
}

export interface VariedPuts {
  /** Sends this number of puts. @returns the time that they took, in ms */
  readonly run: (count: number) => Promise<number>;
  readonly close: () => void;
}

/** Opens 10 connections for puts to random keys out of 100,000, with 500 calls in flight. */
export function openVariedPuts(port: number, keyOf: (i: number) => string): VariedPuts {
  const clients = Array.from({ length: 10 }, () => connect(port));
  const random = new SeededRandom(42);
  const value = new Uint8Array(256).fill(0x78);
  const requests = Array.from({ length: 100_000 }, (_, i) =>
    PutRequest.encode(PutRequest.create({ key: utf8ToBytes(keyOf(i)), value })),
  );
  return {
    run: async (count) => {
      const startMs = performance.now();
      await runCalls(count, 500, (i, done) => {
        const request = requests[random.nextUint32() % requests.length] as Uint8Array;
        clients[i % clients.length]?.unaryCallback(paths.put, request, {}, done);
      });
      return performance.now() - startMs;
    },
    close: () => {
      for (const client of clients) client.close();
    },
  };
}

/** Measures {@link openVariedPuts} after a warm-up. @returns puts per second */
export async function putVaried(port: number, count: number): Promise<number> {
  const puts = openVariedPuts(port, (i) => `varied/${String(i).padStart(8, '0')}`);
  await puts.run(count / 10);
  const tookMs = await puts.run(count);
  puts.close();
  return (1000 * count) / tookMs;
}

const connectionsOfWatchers = 10;

/**
 * Measures watch events with one writer that has 4 puts in flight, and `watchers` streams that watch its key.
 * @returns delivered events per second, and the p99 latency from the put to the event in milliseconds, measured at
 * every 50th watcher
 */
export async function measureWatchers(
  port: number,
  watchers: number,
  writes: number,
  valueBytes = 256,
): Promise<{ perSecond: number; p99: number }> {
  const clients = Array.from({ length: connectionsOfWatchers }, () => connect(port));
  const key = utf8ToBytes('watched');
  const create = WatchRequest.encode(WatchRequest.create({ createRequest: WatchCreateRequest.create({ key }) }));
  const latencies: number[] = [];
  let created = 0;
  let delivered = 0;
  let allCreated: () => void = () => {};
  let allDelivered: () => void = () => {};
  const ready = new Promise<void>((resolve) => {
    allCreated = resolve;
  });
  const complete = new Promise<void>((resolve) => {
    allDelivered = resolve;
  });
  for (let i = 0; i < watchers; i++) {
    const stream = (clients[i % connectionsOfWatchers] as GrpcClient).stream(paths.watch);
    const isSampled = i % 50 === 0;
    let first = true;
    stream.onMessage((message) => {
      if (first) {
        first = false;
        if (++created === watchers) allCreated();
        return;
      }
      if (isSampled) {
        for (const event of WatchResponse.decode(message).events) {
          latencies.push(
            performance.now() - Number(utf8FromBytes((event.kv?.value ?? new Uint8Array(0)).slice(0, 20))),
          );
        }
      }
      if (++delivered === watchers * writes) allDelivered();
    });
    stream.onEnd(() => {});
    stream.write(create);
  }
  await ready;
  const writer = connect(port);
  const startMs = performance.now();
  await runCalls(writes, 4, (_, done) => {
    const value = utf8ToBytes(String(performance.now()).slice(0, 20).padEnd(valueBytes, ' '));
    writer.unaryCallback(paths.put, PutRequest.encode(PutRequest.create({ key, value })), {}, done);
  });
  await complete;
  const seconds = (performance.now() - startMs) / 1000;
  for (const client of [...clients, writer]) client.close();
  latencies.sort((a, b) => a - b);
  return {
    perSecond: (watchers * writes) / seconds,
    p99: latencies[Math.floor(latencies.length * 0.99)] ?? Number.NaN,
  };
}

/** Renews `leases` leases on 100 streams, each with one renewal in flight. @returns renewals per second */
export async function keepAlive(port: number, leases: number, renewals: number): Promise<number> {
  const streams = 100;
  const clients = Array.from({ length: 10 }, () => connect(port));
  const ids: bigint[] = [];
  await runCalls(leases, 50, (i, done) => {
    const id = BigInt(i + 1);
    ids.push(id);
    const request = etcdserverpb.LeaseGrantRequest.create({ id, ttl: 600 });
    (clients[0] as GrpcClient).unaryCallback(paths.grant, etcdserverpb.LeaseGrantRequest.encode(request), {}, done);
  });
  const startMs = performance.now();
  const renewalsPerStream = Math.floor(renewals / streams);
  await Promise.all(
    Array.from({ length: streams }, (_, s) =>
      renewOnStream(
        clients[s % 10] as GrpcClient,
        ids.filter((_id, i) => i % streams === s),
        renewalsPerStream,
      ),
    ),
  );
  const seconds = (performance.now() - startMs) / 1000;
  for (const client of clients) client.close();
  return (renewalsPerStream * streams) / seconds;
}

export function renewOnStream(client: GrpcClient, ids: readonly bigint[], count: number): Promise<void> {
  const requests = ids.map((id) =>
    etcdserverpb.LeaseKeepAliveRequest.encode(etcdserverpb.LeaseKeepAliveRequest.create({ id })),
  );
  return new Promise((resolve, reject) => {
    const stream = client.stream(paths.keepAlive);
    let done = 0;
    stream.onMessage(() => {
      done++;
      if (done === count) {
        resolve();
        stream.cancel();
      } else stream.write(requests[done % requests.length] as Uint8Array);
    });
    stream.onEnd((status) => {
      if (done < count) reject(new Error(`keepalive stream ended with ${status.code}: ${status.message}`));
    });
    stream.write(requests[0] as Uint8Array);
  });
}
