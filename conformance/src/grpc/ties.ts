import { canonicalMessage } from './canonical.ts';
import type { CallResult } from './connection.ts';
import type { Message } from './services.ts';

// etcd uses an unstable sort: when a response has more than a dozen keys, those with equal sort values may come in any
// order. Before the comparison such keys are sorted by key. When a limit separates equal keys, only the sort values are
// compared.

const SORT_FIELDS = ['', 'version', 'create_revision', 'mod_revision', 'value'] as const;

function sortValue(kv: Message, field: string): string {
  const value = kv[field];
  return Buffer.isBuffer(value) ? value.toString('latin1') : String(value);
}

function byKey(left: Message, right: Message): number {
  return Buffer.compare(left.key as Buffer, right.key as Buffer);
}

function normalizeRange(request: Message, response: Message): Message {
  const field = SORT_FIELDS[Number(request.sort_target ?? 0)] ?? '';
  const kvs = response.kvs as Message[];
  if (field === '' || kvs.length === 0) return response;
  const keysOnlyByValue = field === 'value' && request.keys_only === true;
  if (response.more === true || keysOnlyByValue) {
    // Equal values cannot be detected without the values.
    const shown = keysOnlyByValue ? kvs.length : kvs.map((kv) => sortValue(kv, field));
    return { ...response, kvs: [], sorted_by: [field, shown] };
  }
  const runs: Message[][] = [];
  for (const kv of kvs) {
    const run = runs.at(-1);
    if (run?.[0] !== undefined && sortValue(run[0], field) === sortValue(kv, field)) run.push(kv);
    else runs.push([kv]);
  }
  return { ...response, kvs: runs.flatMap((run) => run.sort(byKey)) };
}

function normalizeTxn(request: Message, response: Message): Message {
  const branch = (response.succeeded === true ? request.success : request.failure) as Message[] | undefined;
  const responses = (response.responses as Message[]).map((result, index) => {
    const operation = branch?.[index] ?? {};
    if (operation.request_range !== undefined && result.response_range !== undefined) {
      const range = normalizeRange(operation.request_range as Message, result.response_range as Message);
      return { ...result, response_range: range };
    }
    if (operation.request_txn !== undefined && result.response_txn !== undefined) {
      return {
        ...result,
        response_txn: normalizeTxn(operation.request_txn as Message, result.response_txn as Message),
      };
    }
    return result;
  });
  return { ...response, responses };
}

/** etcd lists alarms in the random order of a Go map. */
function normalizeAlarms(response: Message): Message {
  const alarms = (response.alarms as Message[]).toSorted((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1));
  return { ...response, alarms };
}

/** Returns the response with all unordered parts sorted. */
export function normalizeTies(method: string, request: Message, result: CallResult): CallResult {
  if (!result.ok) return result;
  if (method === 'KV.Range') return { ok: true, message: normalizeRange(request, result.message) };
  if (method === 'Maintenance.Alarm') return { ok: true, message: normalizeAlarms(result.message) };
  if (method === 'KV.Txn') return { ok: true, message: normalizeTxn(request, result.message) };
  return result;
}

/** Joins the chunks of a RangeStream as a client must, and returns their errors. */
export function joinChunks(messages: readonly Message[]): { readonly text: string; readonly problems: string[] } {
  const responses = messages.map((message) => message.range_response as Message);
  const problems: string[] = [];
  responses.forEach((response, index) => {
    const isLast = index === responses.length - 1;
    if (isLast !== (response.header !== null)) problems.push(`message ${index} of ${responses.length}: header`);
    if (!isLast && (response.count !== '0' || response.more === true)) problems.push(`message ${index}: count or more`);
  });
  const last = responses.at(-1) ?? {};
  const kvs = responses.flatMap((response) => response.kvs as Message[]);
  return { text: canonicalMessage({ ...last, kvs }), problems };
}
