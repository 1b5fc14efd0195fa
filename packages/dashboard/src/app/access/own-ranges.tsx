import { type ByteString, prefixEnd } from '../../gateway/bytes.ts';
import type { KeyRange } from '../../gateway/readable-ranges.ts';
import { formatRoute, type View } from '../session/router.ts';
import { useDashboard } from '../shell/context.ts';
import { RangeName } from './range-name.tsx';

/** Returns the longest prefix that all keys of a range have. */
function prefixOf({ key, end }: KeyRange): ByteString {
  let prefix = key;
  while (prefix !== '' && (end === '\0' || prefixEnd(prefix) < end)) prefix = prefix.slice(0, -1);
  return prefix;
}

/** Tells a restricted user which keys a view can show, with a link to each range. */
export function OwnRanges({ view }: { readonly view: View }) {
  const { readable } = useDashboard().rights.value;
  if (readable === undefined) return null;
  if (readable.length === 0) return <p class="message warning">Your roles allow you to read no keys.</p>;
  return (
    <div class="own-ranges">
      <p class="quiet">You see only what your roles allow:</p>
      <ul aria-label="Readable ranges">
        {readable.map((range) => (
          <li key={range.key}>
            <a href={formatRoute(view, { prefix: prefixOf(range) })}>
              <RangeName range={range} />
            </a>
          </li>
        ))}
      </ul>
    </div>
  );
}
