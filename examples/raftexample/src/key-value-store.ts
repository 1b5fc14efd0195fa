import { utf8FromBytes, utf8ToBytes } from '@quorate/base';

/** The content of a store in a snapshot. */
export type StoreSnapshot = readonly (readonly [key: string, value: string])[];

/**
 * The state machine. Only committed entries change it, in log order, so it has the same content on every node. For that
 * reason `apply` must depend only on the store and the entry: not on a clock, a random number or a file.
 */
export class KeyValueStore {
  private values = new Map<string, string>();

  /** Returns the value on this node; another node may have a newer one. */
  get(key: string): string | undefined {
    return this.values.get(key);
  }

  /** @param command the bytes of a committed entry, made by {@link encodePut} */
  apply(command: Uint8Array): void {
    const { key, value } = JSON.parse(utf8FromBytes(command)) as Put;
    this.values.set(key, value);
  }

  /** Returns the whole content, which replaces the entries before it. */
  snapshot(): StoreSnapshot {
    return [...this.values];
  }

  restore(snapshot: StoreSnapshot): void {
    this.values = new Map(snapshot);
  }
}

interface Put {
  readonly key: string;
  readonly value: string;
}

/** Encodes a command that sets a key. Clients propose these bytes, and Raft replicates them without reading them. */
export function encodePut(key: string, value: string): Uint8Array {
  return utf8ToBytes(JSON.stringify({ key, value } satisfies Put));
}
