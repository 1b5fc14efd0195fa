export type Runtime = Pick<NodeJS.Process, 'versions' | 'execArgv'>;

const nameOf = (flag: string): string => flag.replaceAll('_', '-').replace(/(?<=^--)no-|=.*/g, '');

/**
 * Tells whether V8 has a flag that the user has not set. V8 prints an error for a flag that it does not know.
 * @param v8Versions matches the versions that have it
 */
export function maySetFlag({ versions, execArgv }: Runtime, v8Versions: RegExp, flag: string): boolean {
  if (versions.bun !== undefined || versions.deno !== undefined || !v8Versions.test(versions.v8)) return false;
  return !execArgv.some((argument) => nameOf(argument) === nameOf(flag));
}
