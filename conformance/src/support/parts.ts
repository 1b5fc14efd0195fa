import { serverProgram } from '@quorate/harness';
import type { Options } from '../options.ts';
import type { Report } from './report.ts';

/** Returns whether the filter selects a part and its reference is installed. */
export function shouldRun(part: string, options: Options, report: Report): boolean {
  if (!part.includes(options.filter)) return false;
  return !report.lacks(part, serverProgram(options.reference));
}
