export { areSameUrls, isLoopbackUrl } from './compare-urls.ts';
export { durationProblem, formatDuration, parseDurationMs } from './duration.ts';
export { endpointAddress, endpointProblem } from './endpoint.ts';
export { goBooleans, type IntegerKind, isIntegerOf, readGoInteger } from './go-numbers.ts';
export { goEscapes, goQuote, goQuotedBytesMax, shownName, writeGoQuoted, writeHexEscape } from './go-quote.ts';
export { counted, listed } from './listed.ts';
export { parseLongDurationMs } from './long-duration.ts';
export {
  holdersOf,
  memberUpdateWords,
  movedCertificateAdvice,
  movedMemberAdvice,
  placeholderUrl,
} from './member-update.ts';
export { printable } from './printable.ts';
export { needsPerson, ProblemLog } from './problem-log.ts';
export { formatTime, parseTime } from './rfc3339.ts';
export { shellWord } from './shell-word.ts';
export {
  canonicalAddress,
  isBindable,
  isSecure,
  type MemberUrl,
  parseMemberUrl,
  parseMemberUrls,
} from './urls.ts';
