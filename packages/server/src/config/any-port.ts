import type { MemberUrl } from '@quorate/text-formats';

/** Tells whether the system chooses the port of a URL. */
export const hasAnyPort = ({ scheme, port }: MemberUrl): boolean => port === 0 && scheme.startsWith('http');
