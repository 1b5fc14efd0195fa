import { prefixEnd } from '../../gateway/bytes.ts';
import type { KeyRange } from '../../gateway/readable-ranges.ts';
import { KeyName } from '../shell/text.tsx';

/** Describes a range of keys, or that of a permission, in words. */
export function RangeName({ range: { key, end } }: { readonly range: KeyRange }) {
  if (end === '' || end === `${key}\0`) return key === '' ? <>all keys</> : <KeyName value={key} />;
  if (end === '\0' && key === '\0') return <>all keys</>;
  if (end === prefixEnd(key))
    return (
      <>
        keys with the prefix <KeyName value={key} />
      </>
    );
  return (
    <>
      keys from <KeyName value={key} /> {end !== '\0' && 'to '}
      {end !== '\0' && <KeyName value={end} />}
    </>
  );
}
