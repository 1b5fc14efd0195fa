import type { Method } from '@quorate/api';
import type { CallRecord } from '../history/history.ts';
import type { Timeline } from './timeline.ts';

/** Returns a description of the violation if the result of a call is wrong. */
export type CallCheck<Request = unknown, Response = unknown> = (
  call: CallRecord<Request, Response>,
  timeline: Timeline,
) => string | undefined;

/** Pairs the path of a method with the check of its calls. */
export type CallRule = readonly [path: string, check: CallCheck];

export function callRule<Request, Response>(
  method: Method<Request, Response>,
  check: CallCheck<Request, Response>,
): CallRule {
  return [method.path, check as CallCheck];
}
