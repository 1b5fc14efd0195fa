import { etcdserverpb, mvccpb } from '@quorate/api';
import type { KeyValue, KeyValueReader } from '../keys/key-value.ts';
import type { KeyName } from '../keys/namespace.ts';

interface EventBase<Value> extends KeyName {
  /** The revision of the change. All changes of one transaction have the same revision. */
  readonly revision: number;
  /**
   * The key before the change. It is set only if the watch has the option `previous` and the previous revision is not
   * compacted.
   */
  readonly previous: KeyValue<Value> | undefined;
}

/** A key was written. */
export interface PutEvent<Value = string> extends EventBase<Value> {
  readonly type: 'put';
  readonly current: KeyValue<Value>;
}

/** A key was deleted, or has expired with its lease. */
export interface DeleteEvent<Value = string> extends EventBase<Value> {
  readonly type: 'delete';
  readonly current: undefined;
}

/** A change of a key. */
export type KeyEvent<Value = string> = PutEvent<Value> | DeleteEvent<Value>;

export function readEvent<Value>(reader: KeyValueReader<Value>, event: mvccpb.Event): KeyEvent<Value> {
  const { kv = emptyKeyValue, prevKv } = event;
  const previous = prevKv === undefined ? undefined : reader.read(prevKv);
  const revision = kv.modRevision;
  if (event.type === mvccpb.EventType.DELETE) {
    return { type: 'delete', ...reader.namespace.nameOf(kv.key), revision, current: undefined, previous };
  }
  const current = reader.read(kv);
  const { key, keyBytes } = current;
  const put = { type: 'put', key, revision, current, previous } as const;
  return keyBytes === undefined ? put : { ...put, keyBytes };
}

const emptyKeyValue: mvccpb.KeyValue = mvccpb.KeyValue.create();

export const filterTypes = {
  put: etcdserverpb.FilterType.NODELETE,
  delete: etcdserverpb.FilterType.NOPUT,
} as const;
