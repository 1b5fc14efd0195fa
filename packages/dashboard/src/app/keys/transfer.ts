// Connects the package `transfer` to the JSON gateway. The page loads this file on demand.
import {
  type Destination,
  type Effect,
  Exporter,
  type ExportFormat,
  type FileKind,
  Importer,
  LeaseTtls,
  type OriginalLeasePolicy,
  readRecords,
  type StoredKey,
} from '@quorate/transfer';
import { type ByteString, fromBytes, toBytes } from '../../gateway/bytes.ts';
import { GatewayError, isFailure } from '../../gateway/errors.ts';
import type { Gateway } from '../../gateway/gateway.ts';
import { type KeyValue, keyValueOf } from '../../gateway/keys.ts';
import { readPages } from '../../gateway/pages.ts';

const chunkBytes = 256 * 1024;
const previewKeysMax = 100;

interface TaskOptions {
  readonly onProgress: (count: number) => void;
  readonly signal: AbortSignal;
}

interface ExportOptions extends TaskOptions {
  /** The revision to export; 0 for the current state. */
  readonly revision: number;
  readonly format: ExportFormat;
  /** Only the leader knows the TTL of a lease, so the TTLs are `unknown` without a quorum. */
  readonly leases: 'with' | 'without' | 'unknown';
}

export interface ImportSource {
  readonly file: Blob;
  readonly kind: FileKind | undefined;
  readonly prefix: ByteString;
}

export interface Preview {
  /** Changes when one of the keys gets another value or lease in the cluster. */
  readonly checksum: number;
  /** The revision of the cluster at the first read of the preview. */
  readonly revision: number;
  readonly counts: Readonly<Record<Effect, number>>;
  /** Has the first keys of each effect. */
  readonly keys: Readonly<Record<Effect, ByteString[]>>;
  readonly warnings: readonly string[];
}

const storedKey = ({ key, value, lease }: KeyValue): StoredKey => ({
  key: toBytes(key),
  value: toBytes(value),
  lease: BigInt(lease),
});
const base64 = (bytes: Uint8Array): string => btoa(fromBytes(bytes));

/** Another client has changed a key of the import since the preview. */
export class ImportConflict extends Error {}

/** @param confirmedRevision writes fail for keys that others have changed after this revision */
function clusterOf(
  gateway: Gateway,
  signal: AbortSignal,
  confirmedRevision?: number,
): Destination & { readonly firstRevision: () => number } {
  const commit = (success: readonly object[], compare: readonly object[] = []) =>
    gateway.call('kv/txn', { compare, success }, { signal });
  const readAll = (keys: readonly Uint8Array[]) => commit(keys.map((key) => ({ request_range: { key: base64(key) } })));
  // A file may have a key twice.
  const ownRevisions = new Set<number>();
  let firstRevision = 0;
  return {
    firstRevision: () => firstRevision,
    ttls: new LeaseTtls(async (id) =>
      Number((await gateway.call('lease/timetolive', { ID: String(id) }, { signal })).grantedTTL ?? 0),
    ),
    async read(keys) {
      const { responses = [], header } = await readAll(keys);
      firstRevision ||= Number(header?.revision ?? 0);
      return responses.map(({ response_range }) => response_range?.kvs?.map(keyValueOf).map(storedKey)[0]);
    },
    async write(keys) {
      const puts = keys.map(({ key, value, lease }) => ({
        request_put: { key: base64(key), value: base64(value), lease: String(lease) },
      }));
      if (confirmedRevision === undefined) return void (await commit(puts));
      const commitAfter = (revision: number) =>
        commit(
          puts,
          keys.map(({ key }) => ({ key: base64(key), target: 'MOD', result: 'LESS', mod_revision: revision + 1 })),
        );
      let result = await commitAfter(confirmedRevision);
      if (!result.succeeded) {
        const { responses = [], header } = await readAll(keys.map(({ key }) => key));
        const revisions = responses.map(({ response_range }) => Number(response_range?.kvs?.[0]?.mod_revision ?? 0));
        if (revisions.every((revision) => revision <= confirmedRevision || ownRevisions.has(revision)))
          result = await commitAfter(Number(header?.revision ?? 0));
      }
      if (!result.succeeded) throw new ImportConflict('Keys have changed since the preview. Check the new preview.');
      ownRevisions.add(Number(result.header?.revision ?? 0));
    },
    grant: async (TTL) => BigInt((await gateway.call('lease/grant', { TTL }, { signal })).ID ?? 0),
    async clusterId(key) {
      const { header } = await gateway.call('kv/range', { key: base64(key), count_only: true }, { signal });
      return BigInt(header?.cluster_id ?? 0);
    },
    async leaseAt(key, revision) {
      try {
        const { kvs } = await gateway.call('kv/range', { key: base64(key), revision }, { signal });
        return BigInt(kvs?.[0]?.lease ?? 0);
      } catch (error) {
        if (isFailure(error, 'compacted')) return 'compacted';
        if (error instanceof GatewayError && error.symbol === 'ErrGRPCFutureRev') return 0n;
        throw error;
      }
    },
    isLeaseMissing: (error) => error instanceof GatewayError && error.symbol === 'ErrGRPCLeaseNotFound',
    // `quorate dashboard` responds with the status 413. The texts come from etcd, gRPC and HTTP proxies.
    isTooLarge: (error) =>
      error instanceof GatewayError &&
      (error.httpStatus === 413 || /too many operations|too large|larger than max/i.test(error.message)),
  };
}

/** Reads all keys with a prefix at one revision. */
export async function exportKeys(
  gateway: Gateway,
  prefix: ByteString,
  { revision, format, leases, onProgress, signal }: ExportOptions,
): Promise<{ readonly file: Blob; readonly warnings: readonly string[] }> {
  const exporter = new Exporter(leases === 'with' ? clusterOf(gateway, signal).ttls : leases, format);
  const parts: Blob[] = [];
  for await (const { entries } of readPages(gateway, prefix, { revision, signal })) {
    // A blob keeps the text outside the memory of the page's scripts.
    for await (const text of exporter.texts(entries.map(storedKey))) parts.push(new Blob([text]));
    onProgress(exporter.count);
  }
  const type = format === 'json' ? 'application/jsonl' : 'application/yaml';
  return { file: new Blob(parts, { type }), warnings: exporter.warnings.messages() };
}

async function* chunksOf(file: Blob): AsyncGenerator<Uint8Array> {
  for (let start = 0; start < file.size; start += chunkBytes)
    yield new Uint8Array(await file.slice(start, start + chunkBytes).arrayBuffer());
}

/** Keys under another prefix are copies. */
const leasePolicyOf = ({ prefix }: ImportSource): OriginalLeasePolicy => (prefix === '' ? 'verified' : 'never');

function run(importer: Importer, { file, kind, prefix }: ImportSource): Promise<void> {
  return importer.run(readRecords(chunksOf(file), importer.warnings, { kind, prefix: toBytes(prefix) }));
}

/** Checks a whole file and compares it with the cluster. */
export async function previewImport(
  gateway: Gateway,
  source: ImportSource,
  { onProgress, signal }: TaskOptions,
): Promise<Preview> {
  const keys: Preview['keys'] = { created: [], changed: [], unchanged: [] };
  let count = 0;
  let checksum = 0;
  const onKey = (key: Uint8Array, effect: Effect, current: StoredKey | undefined): void => {
    // This is FNV-1a.
    for (const bytes of [current?.value ?? [], toBytes(`${current?.lease},`)])
      for (const byte of bytes) checksum = Math.imul(checksum ^ byte, 0x0100_0193);
    if (keys[effect].length < previewKeysMax) keys[effect].push(fromBytes(key));
    onProgress(++count);
  };
  const cluster = clusterOf(gateway, signal);
  const importer = new Importer(cluster, {
    isDryRun: true,
    originalLeases: leasePolicyOf(source),
    onKey,
  });
  await run(importer, source);
  return {
    checksum,
    revision: cluster.firstRevision(),
    counts: importer.counts,
    keys,
    warnings: importer.warnings.messages(),
  };
}

/** Starts to write the keys of a file. The importer tells what was written, also if `done` rejects. */
export function startImport(
  gateway: Gateway,
  source: ImportSource,
  confirmedRevision: number | undefined,
  { onProgress, signal }: TaskOptions,
): { readonly importer: Importer; readonly done: Promise<void> } {
  const onKey = (): void => onProgress(importer.writtenKeys);
  const importer = new Importer(clusterOf(gateway, signal, confirmedRevision), {
    isDryRun: false,
    originalLeases: leasePolicyOf(source),
    onKey,
  });
  return { importer, done: run(importer, source) };
}
