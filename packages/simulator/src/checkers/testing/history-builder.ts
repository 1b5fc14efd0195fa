import { type ErrorSymbol, errors, GrpcStatus } from '@quorate/api';
import type {
  AppliedEntry,
  History,
  KeyValueRequest,
  KeyValueResponse,
  Operation,
  Outcome,
} from '../../history/history.ts';
import { isReadOnly, KeyValueModel } from '../../model/key-value-model.ts';
import type { ModelRequest } from '../../model/state.ts';
import { encodeEntry } from './random-history.ts';

interface Call {
  readonly client?: number;
  readonly member?: string;
  readonly invokedMs?: number;
  readonly returnedMs?: number;
}

/** Builds a small correct history, one call after the other. */
export class HistoryBuilder {
  readonly model = new KeyValueModel();
  readonly log: AppliedEntry[] = [];
  readonly operations: Operation[] = [];
  private nowMs = 0;

  /** Adds a log entry that no client requested. */
  entry(request: ModelRequest): this {
    this.perform(request);
    return this;
  }

  /** Adds a call with the response of the model. */
  call(request: KeyValueRequest, call: Call = {}): this {
    const { response, error } = this.perform(request);
    return this.record(request, response === undefined ? rejectedWith(error) : { kind: 'ok', response }, call);
  }

  /**
   * Adds a call with another outcome than that of the model, by default an unknown one. It is in the log when
   * `isApplied` is true.
   */
  lost(request: KeyValueRequest, isApplied: boolean, outcome?: Outcome): this {
    if (isApplied) this.perform(request);
    return this.record(
      request,
      outcome ?? { kind: 'unknown', code: GrpcStatus.Unavailable, text: errors.ErrGRPCTimeout.message },
    );
  }

  /** Returns the history with a changed last response. */
  withLast(change: (response: KeyValueResponse) => void): History {
    const last = this.operations.at(-1);
    if (last?.outcome.kind !== 'ok') throw new Error('the last call has no response');
    const response = cloneResponse(last.outcome.response);
    change(response);
    return this.history([...this.operations.slice(0, -1), { ...last, outcome: { kind: 'ok', response } }]);
  }

  history(operations: readonly Operation[] = this.operations): History {
    return { operations, watches: [], log: this.log };
  }

  private perform(request: ModelRequest): ReturnType<KeyValueModel['apply']> {
    const isRead = request.method === 'range' || (request.method === 'txn' && isReadOnly(request.message));
    const applied = this.model.apply(request);
    const index = this.log.length + 1;
    if (!isRead) this.log.push({ index, term: 1, data: encodeEntry(request, index) });
    return applied;
  }

  private record(request: KeyValueRequest, outcome: Outcome, call: Call = {}): this {
    this.nowMs += 10;
    const isOver = outcome.kind !== 'unknown';
    const times = { invokedMs: this.nowMs, returnedMs: isOver ? this.nowMs + 5 : Infinity };
    this.operations.push({
      id: this.operations.length + 1,
      client: 1,
      member: 'm1',
      request,
      ...times,
      outcome,
      ...call,
    });
    return this;
  }
}

export function rejectedWith(error: ErrorSymbol | undefined): Outcome {
  if (error === undefined) throw new Error('neither a response nor an error');
  return { kind: 'rejected', code: errors[error].code, text: errors[error].message };
}

function cloneResponse(response: KeyValueResponse): KeyValueResponse {
  return { method: response.method, message: clone(response.message) } as KeyValueResponse;
}

/** Returns a deep copy; byte arrays are shared because nobody writes to them. */
export function clone<T>(value: T): T {
  if (value instanceof Uint8Array || typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(clone) as T;
  return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, clone(inner)])) as T;
}
