import assert from 'node:assert/strict';
import type { AnyMethod, Init, Method } from '@quorate/api';
import { type Caller, callers, columnOf, columns, type Users } from './users.ts';

/** A request can depend on these facts. */
export interface Context {
  readonly caller: Caller;
  readonly memberId: bigint;
  readonly peerUrls: string[];
  /** It is the revision of the store after `before`. */
  readonly revision: number;
}

export type Step = (users: Users) => Promise<unknown>;

export interface RowOptions {
  /** Creates what the request needs. It runs again whenever a permitted call may have changed that. */
  readonly before?: Step;
  /** Undoes a permitted call. */
  readonly after?: Step;
  /** A permitted call fails with this status, which a server returns only after it has checked the permission. */
  readonly fails?: string;
  /** The member refuses these callers before it proposes the request, so that they cannot fill the log. */
  readonly unlogged?: readonly Caller[];
}

export interface Row extends RowOptions {
  readonly name: string;
  readonly method: AnyMethod;
  readonly permitted: readonly Caller[];
  readonly request: (context: Context) => object;
}

/** @param cells has `yes` or `-` for each of the {@link columns} */
export function row<Request, Response>(
  cells: string,
  method: Method<Request, Response>,
  subject = '',
  request: Init<NoInfer<Request>> | ((context: Context) => Init<NoInfer<Request>>) = {},
  options: RowOptions = {},
): Row {
  const words = cells.trim().split(/ +/);
  assert.ok(words.length === columns.length && words.every((word) => word === 'yes' || word === '-'), cells);
  return {
    ...options,
    name: `${method.service.split('.').at(-1)}.${method.name} ${subject}`.trim(),
    method: method as AnyMethod,
    permitted: callers.filter((caller) => words[columns.indexOf(columnOf(caller))] === 'yes'),
    request: typeof request === 'function' ? request : () => request,
  };
}
