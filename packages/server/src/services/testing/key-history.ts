import type { mvccpb } from '@quorate/api';
import { crc32c, latin1FromBytes } from '@quorate/base';

/** A delete has no value. */
export interface Change {
  readonly key: string;
  readonly value: Uint8Array | undefined;
}

const textOf = (key: string, revision: number, value: Uint8Array | undefined): string =>
  `${key}@${revision}=${value === undefined ? 'deleted' : crc32c(0, value, 0, value.length)}`;

export const describeKeyValue = ({ key, modRevision, value }: mvccpb.KeyValue): string =>
  textOf(latin1FromBytes(key), modRevision, value);

export const describeEvent = ({ type, kv, prevKv }: mvccpb.Event): string => {
  const { key, modRevision, value } = kv as mvccpb.KeyValue;
  return `${textOf(latin1FromBytes(key), modRevision, type === 0 ? value : undefined)} after ${prevKv && describeKeyValue(prevKv)}`;
};

/** Keeps every change for ever, and says what lists and watches must return. */
export class KeyHistory {
  revision = 1;
  private readonly changes: { key: string; revision: number; text: string; isPut: boolean; previous?: string }[] = [];
  private readonly live = new Map<string, string>();

  has(key: string): boolean {
    return this.live.has(key);
  }

  add(changes: readonly Change[]): void {
    const revision = ++this.revision;
    for (const { key, value } of changes) {
      const [text, previous] = [textOf(key, revision, value), this.live.get(key)];
      this.changes.push({ key, revision, text, isPut: value !== undefined, ...(previous && { previous }) });
      if (value === undefined) this.live.delete(key);
      else this.live.set(key, text);
    }
  }

  list(prefix: string, revision: number): string[] {
    const visible = this.changes.filter((one) => one.key.startsWith(prefix) && one.revision <= revision);
    const newest = [...new Map(visible.map((one) => [one.key, one])).values()];
    return newest.flatMap(({ isPut, text }) => (isPut ? [text] : [])).sort();
  }

  eventsAfter(prefix: string, revision: number): string[] {
    const later = this.changes.filter((one) => one.key.startsWith(prefix) && one.revision > revision);
    return later.map(({ text, previous }) => `${text} after ${previous}`);
  }
}
