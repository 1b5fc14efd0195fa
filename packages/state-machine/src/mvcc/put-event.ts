import { joined, type MaybeSplit, SplitBytes } from '@quorate/base';
import { EventType, type StoreEvent } from './contract.ts';

/** Joins a split record only if a watcher reads it. */
export function putEvent(key: string, record: MaybeSplit, isCreate: boolean): StoreEvent {
  if (!(record instanceof SplitBytes)) return { type: EventType.put, key, keyValue: record, isCreate };
  return {
    type: EventType.put,
    key,
    get keyValue() {
      return joined(record);
    },
    isCreate,
  };
}
