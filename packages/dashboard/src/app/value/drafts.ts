import type { ByteString } from '../../gateway/bytes.ts';
import type { KeyValue } from '../../gateway/keys.ts';

/** An edited value that is not saved yet. */
export interface Draft {
  readonly text: string;
  /** The version that the user started from. */
  readonly base: KeyValue;
}

/** Keeps unsaved values by key while the user looks at other keys and views. */
export class Drafts {
  private readonly drafts = new Map<ByteString, Draft>();

  get(key: ByteString): Draft | undefined {
    return this.drafts.get(key);
  }

  set(key: ByteString, draft: Draft): void {
    this.drafts.set(key, draft);
  }

  remove(key: ByteString): void {
    this.drafts.delete(key);
  }

  get isEmpty(): boolean {
    return this.drafts.size === 0;
  }
}
