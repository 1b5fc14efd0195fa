import { decodeBase64, type LoadRequest, loadLimits, type SizesRequest } from '@quorate/api';
import { attempt, CodedError, latin1FromBytes, utf8ToBytes } from '@quorate/base';
import type { PrefixSizesOptions } from '@quorate/state-machine';
import type { LoadQuery } from './load-counter.ts';

type Fields<Request> = { readonly [Name in keyof Request]?: unknown };

export const invalidRequest = (problem: string) => new CodedError('load/invalid-request', problem);

/** Parses a JSON object. An empty text is an empty object, as in the gateway. @throws CodedError */
export function parseFields<Request>(text: string): Fields<Request> {
  const value: unknown = attempt(() => JSON.parse(text.trim() || '{}'));
  if (value === undefined) throw invalidRequest('the request is not JSON');
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw invalidRequest('the request is not a JSON object');
  return value;
}

/** @throws CodedError */
export function loadQueryOf({ seconds = 10, historyAfterMs }: Fields<LoadRequest>): LoadQuery {
  if (historyAfterMs !== undefined && typeof historyAfterMs !== 'number')
    throw invalidRequest('historyAfterMs must be a number');
  return { seconds: checkInteger('seconds', seconds, loadLimits.secondsMax), historyAfterMs };
}

/** @throws CodedError */
export function sizesQueryOf(fields: Fields<SizesRequest>): PrefixSizesOptions {
  const { prefix = '', separator = '/', depth = 1, limit = 100 } = fields;
  const bytes = typeof prefix === 'string' ? decodeBase64(prefix) : undefined;
  if (bytes === undefined) throw invalidRequest('prefix must be base64');
  if (typeof separator !== 'string' || separator === '') throw invalidRequest('separator must be a text and not empty');
  return {
    prefix: latin1FromBytes(bytes),
    separator: latin1FromBytes(utf8ToBytes(separator)),
    depth: checkInteger('depth', depth, loadLimits.depthMax),
    limit: checkInteger('limit', limit, loadLimits.entriesMax),
  };
}

function checkInteger(name: string, value: unknown, max: number): number {
  if (typeof value === 'number' && Number.isInteger(value) && value >= 1 && value <= max) return value;
  throw invalidRequest(`${name} must be an integer from 1 to ${max}`);
}
