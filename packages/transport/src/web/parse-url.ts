export type ParsedUrl = Readonly<
  Record<'origin' | 'protocol' | 'host' | 'hostname' | 'pathname' | 'search' | 'hash', string>
>;

/** Core code has the types of neither Node.js nor the DOM, but both have this global. */
declare const URL: { parse(text: string): ParsedUrl | null };

/** Parses a URL as browsers do. */
export const parseUrl = (text: string): ParsedUrl | undefined => URL.parse(text) ?? undefined;
