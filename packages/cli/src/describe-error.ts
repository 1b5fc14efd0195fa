import { withSourcePositions } from '@quorate/telemetry/node';
import { portOwner } from './port-owner.ts';
import { systemErrorText } from './system-error.ts';

/** Returns the message of an error and those of its causes. */
export function describeError(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { cause, message } = error;
  if (cause === undefined) return listenErrorText(error) ?? message;
  // A wrapper often has the same message as its cause.
  const repeats = cause instanceof Error && cause.message === message;
  return repeats ? describeError(cause) : `${message}: ${describeError(cause)}`;
}

interface ListenError extends Error {
  readonly address: string;
  readonly port?: unknown;
}

/** Tells whether the error is that an address cannot be bound. */
export function isListenError(error: unknown): error is ListenError {
  if (!(error instanceof Error)) return false;
  const { syscall, address } = error as { syscall?: unknown; address?: unknown };
  return (syscall === 'listen' || syscall === 'bind') && typeof address === 'string';
}

/** Returns etcd's message for an address that cannot be bound. */
function listenErrorText(error: Error): string | undefined {
  if (!isListenError(error)) return undefined;
  const { address, port } = error;
  const target = port === undefined || port === -1 ? `unix ${address}` : `tcp ${bracketed(address)}:${port}`;
  return `listen ${target}: bind: ${systemErrorText(error)}`;
}

function bracketed(address: string): string {
  return address.includes(':') ? `[${address}]` : address;
}

/** Returns the stack of an error without a code. If an error has a code, its message is sufficient. */
export function stackOf(error: unknown): { readonly stacktrace?: string } {
  if (!(error instanceof Error) || 'code' in error || error.stack === undefined) return {};
  return { stacktrace: withSourcePositions(error.stack) };
}

/** Returns the reason in the words of a person, if it is one of the usual ones. */
export function failureText(error: unknown): string {
  const cause = rootCause(error);
  if (
    isListenError(cause) &&
    (cause as NodeJS.ErrnoException).code === 'EADDRINUSE' &&
    typeof cause.port === 'number'
  ) {
    const owner = portOwner(cause.port);
    const by = owner === undefined ? 'another process' : `${owner.name} (process ${owner.pid})`;
    return `port ${cause.port} of ${cause.address} is in use by ${by}`;
  }
  return describeError(error);
}

function rootCause(error: unknown): unknown {
  return error instanceof Error && error.cause !== undefined ? rootCause(error.cause) : error;
}
