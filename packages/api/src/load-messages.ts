/*
 * The messages of Quorate's own service `quorate.Load` (docs/spec/load.md#api). They are JSON, also in gRPC.
 */

import type { MemberCertificate } from './certificates.ts';

/** The load that some requests have caused. All numbers are rates for one second. */
export interface LoadRates {
  /** Each message that a client sends on a stream counts as a request. */
  readonly requests: number;
  /** The requests that have failed, without those that their client has cancelled. */
  readonly errors: number;
  /** The time on the event loop. 1,000 means that the requests keep one member busy. */
  readonly loopMs: number;
  /** The size of the responses, including the events of watches. */
  readonly readBytes: number;
  /** The size of the requests that change keys, without those that have failed. */
  readonly writtenBytes: number;
}

/** The load of one client, method or prefix. */
export interface LoadRow extends LoadRates {
  /** The name can contain any text that a client has chosen. */
  readonly name: string;
}

/** Returns a text that is unique in the table of the row. */
export function loadRowId({ name, agent = '' }: LoadRow & { readonly agent?: string }): string {
  return `${name.length} ${name}${agent}`;
}

/** The name of a client is `user NAME`, `certificate NAME`, `HOST:PORT` or `HOST`. Each agent has its own row. */
export interface ClientRow extends LoadRow {
  /** The address of one of the client's connections. */
  readonly address: string;
  /** The `user-agent` header of the requests, or an empty string. */
  readonly agent: string;
}

/** The rates of a prefix include those of the longer prefixes below it. */
export interface PrefixRow extends LoadRow {
  /** The name of the row above this row, or an empty string at the top. */
  readonly parent: string;
}

/** Each table has its busiest rows first. A row with the name `(others)` has the sum of the rows that are left out. */
export interface LoadTables {
  readonly total: LoadRates;
  readonly clients: readonly ClientRow[];
  /** The names are those of the gRPC methods, such as `Put`. */
  readonly methods: readonly LoadRow[];
  readonly prefixes: readonly PrefixRow[];
}

/** The durations of requests, without streams, waits for a lock or an election, and calls for sizes. */
export interface Latency {
  readonly medianMs: number;
  readonly p99Ms: number;
}

/** One of the slowest recent requests of a member. */
export interface SlowRequest {
  /** The wall-clock time at which the request ended. */
  readonly timeMs: number;
  readonly tookMs: number;
  readonly loopMs: number;
  readonly client: string;
  readonly method: string;
  /** The prefix of the request's key, or an empty string for a request without a key. */
  readonly prefix: string;
  readonly requestBytes: number;
  readonly responseBytes: number;
  /** The name of the gRPC status, such as `OK`. */
  readonly status: string;
}

/** Describes two seconds of a member. An optional field is missing if the member had nothing to measure. */
export interface LoadPoint extends LoadRates {
  /** The wall-clock time of the end. It is a multiple of 2,000, so that the points of all members match. */
  readonly timeMs: number;
  readonly latency?: Latency | undefined;
  /** 99 of 100 syncs of the log were faster. */
  readonly logSyncMs?: number | undefined;
  /** 99 of 100 commits of the database were faster. */
  readonly commitMs?: number | undefined;
  readonly revision: number;
  readonly databaseBytes: number;
  readonly busiestClient?: string | undefined;
}

/** The state of a member, and the load of the requests that this member has received. */
export interface MemberLoad extends LoadTables {
  /** The release of Quorate, such as `0.1.0`. */
  readonly release?: string | undefined;
  /** The wall-clock time of the member. */
  readonly timeMs: number;
  /** The id of the leader that this member knows, or an empty string. */
  readonly leader: string;
  readonly term: number;
  readonly revision: number;
  readonly committedIndex: number;
  readonly appliedIndex: number;
  readonly databaseBytes: number;
  readonly databaseBytesInUse: number;
  /** It is 0 without a quota. */
  readonly quotaBytes: number;
  readonly keys: number;
  /** It is missing without TLS. */
  readonly certificates?: readonly MemberCertificate[] | undefined;
  /** It is true while a disk of the member hangs or a write would fail there, and is missing otherwise. */
  readonly isUnhealthy?: boolean;
  /** It is false with `--count-load=false`. The member then reports no requests. */
  readonly isCounting: boolean;
  /** The time that the tables and the latency cover. */
  readonly seconds: number;
  readonly latency?: Latency | undefined;
  /** The slowest requests of the last ten minutes, with the slowest first. */
  readonly slowest: readonly SlowRequest[];
  /** The oldest point comes first. */
  readonly history: readonly LoadPoint[];
}

/** A member of the cluster, with its load if it reports one. */
export type LoadMember = {
  /** The id in hexadecimal digits, as `member list` prints it. */
  readonly id: string;
  readonly name: string;
  readonly isLearner: boolean;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
} & (
  | { readonly state: 'reporting'; readonly load: MemberLoad }
  /** The member runs, but it is etcd or an older Quorate. */
  | { readonly state: 'unsupported'; readonly etcdRelease?: string }
  | { readonly state: 'unreachable'; readonly problem: string }
);

/** Asks a member for the load of the whole cluster. */
export interface LoadRequest {
  /** The tables cover at least this time, from 1 to 60 seconds. The default is 10. */
  readonly seconds?: number;
  /** The history has the points after this wall-clock time, so 0 asks for all points. By default it is empty. */
  readonly historyAfterMs?: number;
}

/** The tables are the sums over all reporting members. */
export interface LoadResponse extends LoadTables {
  /** The id of the member that has answered. */
  readonly answeredBy: string;
  readonly members: readonly LoadMember[];
}

/** Asks a member for the sizes of the keys below a prefix. */
export interface SizesRequest {
  /** The prefix in base64. By default the call measures all keys. */
  readonly prefix?: string;
  /** The text that ends the name of a folder. The default is `/`. */
  readonly separator?: string;
  /** The number of levels below the prefix, from 1 to 8. The default is 1. */
  readonly depth?: number;
  /** The response has only this number of the largest entries, from 1 to 1,000. The default is 100. */
  readonly limit?: number;
}

/** The bytes are those of the stored records: the key, the value and about 50 bytes more. */
export interface Sizes {
  /** The number of keys that exist now. */
  readonly keys: number;
  readonly liveBytes: number;
  /** The number of older versions and deletions that no compaction has removed yet. */
  readonly historyRecords: number;
  readonly historyBytes: number;
}

/** The sizes of a folder or of a single key. */
export interface SizeEntry extends Sizes {
  /**
   * The whole key in base64. For a folder it is the whole prefix, which ends with the separator. It is cut 1,024 bytes
   * after the prefix of the request.
   */
  readonly key: string;
  readonly isFolder: boolean;
  /** It is 1 directly below the prefix of the request. */
  readonly depth: number;
}

/** The sizes below a prefix, in total and for the largest folders and keys. */
export interface SizesResponse {
  /** The revision at the start of the call. Changes during the call may or may not count. */
  readonly revision: number;
  readonly total: Sizes;
  /** The entries are in key order, with a folder before its content. */
  readonly entries: readonly SizeEntry[];
  /** The number of smaller entries that the limit has left out. */
  readonly omitted: number;
}
