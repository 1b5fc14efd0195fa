import type { ByteString } from '../../gateway/bytes.ts';
import type { KeyValue } from '../../gateway/keys.ts';

/** An edited value that is not saved yet. */
interface Draft {
  readonly text: string;
  /** The version that the user started from. */
  readonly base: KeyValue;
}

/** Keeps unsaved values by key while the user looks at other keys and views. */
export type Drafts = Map<ByteString, Draft>;
