import { InvalidRequestError } from '../errors.ts';

const asyncForEach = /\.forEach\(\s*async[\s(]/g;
/** The `forEach` of a stream or a cursor returns a promise, which the statement may use. */
const usesResult = /\b(?:await|return|yield)\b[^;{}\n]*$|(?<![=!<>])=(?![=>])[^;{}\n]*$/;
/** These line breaks are inside a statement. Any other one may end a statement that has no semicolon. */
const innerBreak = /(?<=[=([,])\s*\n|\n\s*(?=[.?:)\]]|$)/g;
const inComment = /\/\/.*$|\/\*(?:(?!\*\/)[\s\S])*$/;

/**
 * Rejects the text of a function that drops the promises of `forEach(async …)`. Only the text shows this mistake in
 * time: a callback that waits for a timer or for other I/O is invisible until it uses `tx` after the commit.
 * @throws InvalidRequestError
 */
export function rejectAsyncForEach(source: string): void {
  for (const { index } of source.matchAll(asyncForEach)) {
    const before = source.slice(0, index);
    if (usesResult.test(before.replaceAll(innerBreak, ' ')) || inComment.test(before)) continue;
    throw new InvalidRequestError(
      'the function of atomically would end before the callbacks of its forEach(async …); use for … of, or await Promise.all(items.map(…))',
    );
  }
}
