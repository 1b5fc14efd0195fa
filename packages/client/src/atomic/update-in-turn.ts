import { latin1FromBytes } from '@quorate/base';
import type { ClientParts } from '../client-parts.ts';
import type { CallOptions } from '../connection/call-types.ts';
import type { Key } from '../key-selector.ts';
import type { KeyValueReader } from '../keys/key-value.ts';
import type { PutResult, PutSettings } from '../keys/operations.ts';
import { AtomicCall } from './atomic-call.ts';
import { type Change, type KeyAction, updateKey } from './update-key.ts';

interface UpdateCall<Value> {
  readonly name: 'update' | 'updateStored';
  readonly key: Key;
  readonly change: Change<Value, KeyAction>;
  readonly options: CallOptions & PutSettings;
}

/** Runs `update` as a transaction with one key, after the client's earlier updates of that key. */
export async function updateInTurn<Value>(
  parts: ClientParts,
  reader: KeyValueReader<Value>,
  { name, key, change, options }: UpdateCall<Value>,
): Promise<PutResult<Value> & { readonly value: Value | undefined }> {
  const fullKey = reader.namespace.keyOf(key);
  const call = new AtomicCall(parts, name, options);
  call.outer?.rejectWrite();
  const settings = { ...options };
  const update = { id: latin1FromBytes(fullKey), codec: reader.codec, settings, isStoredForm: name === 'updateStored' };
  try {
    const { result, revision } = await parts.updates.run(fullKey, options, (run) => {
      const inTurn = (value: Value | undefined) => run(() => call.callFunction(() => change(value)));
      return call.repeat(() => call.attempt((attempt) => updateKey(parts, attempt, { ...update, change: inTurn })));
    });
    const previous = settings.previous && result.previous ? reader.read(result.previous) : undefined;
    return { revision, previous, value: result.value };
  } finally {
    call.close();
  }
}
