import { canonicalMessage } from '../grpc/canonical.ts';
import type { Message } from '../grpc/services.ts';
import { encodeRequest } from './encodings.ts';

/** A user with the role root. No random request names this user, so the suite can always read the state. */
export const ADMIN = 'admin';
export const PASSWORD = 'pw';

export const AlarmAction = { get: 0, activate: 1, deactivate: 2 } as const;
export const AlarmType = { noSpace: 1, corrupt: 2 } as const;
export const DowngradeAction = { validate: 0, enable: 1, cancel: 2 } as const;

const TEXT_SHOWN_MAX = 1500;
const BYTES_SHOWN_MAX = 300;

export interface Request {
  readonly method: string;
  readonly message: Message;
  readonly bytes: Buffer;
  /** The user whose token the request has. A user who has no token sends none. */
  readonly user: string;
  /** The properties that can make members apply the request differently. They define the kind of the request. */
  readonly traits: readonly string[];
  /** The earlier request whose effect this request reveals. */
  readonly after?: Request;
}

export function plainRequest(method: string, message: Message, user = ADMIN): Request {
  return { method, message, bytes: encodeRequest(method, message), user, traits: [method] };
}

/**
 * Some patches of etcd lose a key if one transaction deletes and then puts the key, and a compaction has the revision
 * of that transaction. An immediate compaction prevents that a later request through another member gets the blame.
 */
export function compactionAfter(request: Request, revision: number): Request {
  return { ...plainRequest('KV.Compact', { revision, physical: true }), after: request };
}

/** Wraps an operation in transactions. With the depth 1, the result is a transaction without nesting. */
export function nested(operation: Message, depth: number): Message {
  return { success: [depth === 1 ? operation : { request_txn: nested(operation, depth - 1) }] };
}

export function describeRequest({ message, bytes, user, traits, after }: Request): string {
  const text = JSON.stringify(JSON.parse(canonicalMessage(message)));
  return [
    `${traits.join(', ')}; as ${user}`,
    text.length > TEXT_SHOWN_MAX ? `${text.slice(0, TEXT_SHOWN_MAX)}…` : text,
    `${bytes.length} bytes: ${bytes.toString('hex', 0, BYTES_SHOWN_MAX)}${bytes.length > BYTES_SHOWN_MAX ? '…' : ''}`,
    ...(after === undefined ? [] : [`after ${describeRequest(after)}`]),
  ].join('\n');
}
