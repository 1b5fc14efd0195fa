import type { SharedMemoryLimits } from '@quorate/transport';

const kibibyte = 1024;
const mebibyte = 1024 * kibibyte;

/** Node.js and the code of a member need this much, including what the allocator cannot use. */
const runtimeBytes = 88 * mebibyte;
/** A member does not work in less memory. */
export const memoryLimitBytesMin = 128 * mebibyte;
/** A gRPC message may be this much larger than `--max-request-bytes`, as in etcd. */
const grpcExtraBytes = 512 * kibibyte;
const cachedRecordBytes = 2 * kibibyte;
const connectionBytes = 16 * kibibyte;
const tlsConnectionBytes = 96 * kibibyte;

/** The sizes of all that takes memory in a member (docs/spec/overload.md#under-a-memory-limit). */
export interface MemoryBudget {
  /** It is Infinity without a limit. */
  readonly limitBytes: number;
  readonly pageCacheBytes: number;
  readonly recordCacheSlots: number;
  /** The changes that are applied and not in the database file yet. */
  readonly pendingBytes: number;
  /** The applied entries that stay in memory for slow followers. */
  readonly logBytes: number;
  /** The entries between two snapshots. */
  readonly snapshotEveryBytes: number;
  /** The applied entries that a start keeps in memory. They fit into `logBytes`, or the start would compact them. */
  readonly startLogBytes: number;
  /** The entries that are not synced, or wait for a snapshot to be installed, or for an acknowledgement. */
  readonly entriesInFlightBytes: number;
  /** The writes that wait for their turn, or for Raft. */
  readonly waitingWritesBytes: number;
  /** The number of writes, and of reads, that wait for their results. */
  readonly waitingCalls: number;
  readonly messageBytes: number;
  readonly headerBytes: number;
  readonly connections: number;
  readonly tlsConnections: number;
  /** The buffers that TLS connections keep after long writes. */
  readonly tlsWriteBytes: number;
  readonly requests: SharedMemoryLimits;
  readonly responses: SharedMemoryLimits;
  /** A client may send this much of a request before the member has memory for all of it. */
  readonly requestWindowBytes: number;
  /** The memory that one response holds, mostly to sort its keys. Its values do not count. */
  readonly responseBytes: number;
  readonly streamBytes: number;
  /** The past events that watch streams hold while their clients do not read. */
  readonly heldEventBytes: number;
  readonly callBytes: number;
  readonly watchBytes: number;
  /** The calls that wait for a lock or an election, or observe one. */
  readonly waiterBytes: number;
  /** The key index and the leases. */
  readonly indexBytes: number;
  /** Each of the three parts of V8's young generation. */
  readonly semiSpaceBytes: number;
  /** The heap and the buffers together, including garbage. */
  readonly heapBytes: number;
}

/**
 * Divides the memory of a member. Each size is a share of the limit, but not more than a member without a limit uses.
 * The shares add up to a little more than the whole, because no load fills all of them at once.
 */
export function memoryBudgetOf(config: {
  readonly memoryLimitBytes?: number | undefined;
  readonly requestBytesMax: number;
}): MemoryBudget {
  const { memoryLimitBytes: limitBytes = Number.POSITIVE_INFINITY } = config;
  const usable = Math.max(limitBytes, memoryLimitBytesMin) - runtimeBytes;
  const share = (divisor: number, bytesMax = Number.POSITIVE_INFINITY) =>
    Math.min(Math.floor(usable / divisor), bytesMax);
  const messageBytes = config.requestBytesMax + grpcExtraBytes;
  const pageCacheBytes = share(12, 128 * mebibyte);
  const recordCacheBytes = powerOfTwoBelow(share(48, 32 * mebibyte));
  const pendingBytes = share(24, 64 * mebibyte);
  const logBytes = share(12);
  const responseBytes = Math.max(share(4, 2 ** 31 - 1), 4 * messageBytes);
  const cachesBytes = pageCacheBytes + recordCacheBytes + pendingBytes + Math.min(logBytes, 256 * mebibyte);
  return {
    limitBytes,
    pageCacheBytes,
    recordCacheSlots: recordCacheBytes / cachedRecordBytes,
    pendingBytes,
    logBytes,
    snapshotEveryBytes: share(5, 256 * mebibyte),
    startLogBytes: share(16, 16 * mebibyte),
    entriesInFlightBytes: Math.max(share(24), 2 * messageBytes),
    // This is more than flow control admits of long requests, so that a burst of them waits and is not refused.
    waitingWritesBytes: Math.max(share(4) + messageBytes, 4 * messageBytes),
    waitingCalls: share(4 * kibibyte, 100_000),
    messageBytes,
    headerBytes: Math.max(share(2048, 16 * mebibyte), 64 * kibibyte),
    connections: share(connectionBytes),
    tlsConnections: share(tlsConnectionBytes),
    tlsWriteBytes: share(24, 512 * mebibyte),
    requests: { waitBytes: share(32), fullBytes: share(3) + 3 * messageBytes },
    requestWindowBytes: Math.max(powerOfTwoBelow(share(8192, 512 * kibibyte)), 16 * kibibyte),
    responses: { waitBytes: share(16), fullBytes: share(8) + responseBytes },
    responseBytes,
    streamBytes: share(32, 64 * mebibyte),
    heldEventBytes: share(32, 256 * mebibyte),
    callBytes: share(8),
    watchBytes: share(8),
    waiterBytes: share(8),
    indexBytes: usable - 2 * cachesBytes,
    semiSpaceBytes: powerOfTwoBelow(share(40, 16 * mebibyte)),
    heapBytes: Math.floor(usable * 0.8),
  };
}

/** Returns the memory that one delete may take: what the index leaves, but always enough to make the index smaller. */
export function deleteBytesMax(budget: MemoryBudget, usedIndexBytes: number): number {
  return Math.max(budget.indexBytes - usedIndexBytes, 0) + budget.indexBytes / 6;
}

const powerOfTwoBelow = (value: number): number => 2 ** Math.floor(Math.log2(value));
