import { etcdserverpb, services } from '@quorate/api';
import { boundedText, type Clock } from '@quorate/base';
import { formatTime } from '@quorate/text-formats';
import {
  type Call,
  type CallEnd,
  grpcStatusNames,
  type HandlerWrapper,
  ObservedStreamCall,
  ObservedUnaryCall,
  type StreamHandler,
  type UnaryHandler,
} from '@quorate/transport';
import { addressOf } from '../../calls/call-address.ts';
import { ShownRanges, shownLengthMax, tryDecode } from './request-keys.ts';
import { subjectOf } from './request-subject.ts';

export interface AuditDeps {
  readonly txnOpsMax?: number;
  readonly clock: Clock;
  /** Returns the caller's user name, or an empty string when it is not known. */
  readonly userOf: (call: Call) => string;
  /** Writes a line, which includes its line feed. */
  readonly write: (line: string) => void;
}

const authenticatePath = services.Auth.methods.Authenticate.path;

/** The data that is collected about a call until it ends. */
interface Entry {
  readonly call: Call;
  readonly startedMs: number;
  user: string;
  requestBytes: number;
  readonly keys: ShownRanges;
  details?: object;
}

/**
 * Logs each call as one line of JSON when it ends (docs/spec/semantics.md#the-audit-log). A line never contains values
 * or passwords.
 */
export class AuditLog implements HandlerWrapper {
  private readonly deps: AuditDeps;

  constructor(deps: AuditDeps) {
    this.deps = deps;
  }

  unary(handler: UnaryHandler): UnaryHandler {
    return (call, message) => {
      const entry = this.begin(call);
      this.received(entry, message);
      if (call.path === authenticatePath)
        entry.user = shown(tryDecode(etcdserverpb.AuthenticateRequest, message)?.name ?? '');
      else entry.details = { request: subjectOf(call.path, message) };
      const observed = new ObservedUnaryCall(call, (end) => this.write(entry, end));
      observed.onNote = (facts) => {
        entry.details = { ...entry.details, ...facts };
      };
      handler(observed, message);
    };
  }

  stream(handler: StreamHandler): StreamHandler {
    return (call) => {
      const entry = this.begin(call);
      const onReceived = (message: Uint8Array) => this.received(entry, message);
      handler(new ObservedStreamCall(call, onReceived, (end) => this.write(entry, end)));
    };
  }

  private begin(call: Call): Entry {
    const { clock, userOf, txnOpsMax } = this.deps;
    return {
      call,
      startedMs: clock.nowMs(),
      user: shown(userOf(call)),
      requestBytes: 0,
      keys: new ShownRanges(txnOpsMax),
    };
  }

  private received(entry: Entry, message: Uint8Array): void {
    entry.requestBytes += message.length;
    entry.keys.addRequest(entry.call.path, message);
  }

  private write(
    { call, startedMs, user, requestBytes, keys, details }: Entry,
    { code, message, bytes }: CallEnd,
  ): void {
    const { clock, userOf, write } = this.deps;
    const { certificate } = call.peer;
    const line = {
      ts: formatTime(clock.wallMs()),
      // While the call was waiting, the entry of its token may have been applied.
      user: user === '' ? shown(userOf(call)) : user,
      ...(certificate?.verified === true && { certificate: shown(certificate.commonName) }),
      address: addressOf(call),
      method: call.path,
      ...(keys.ranges.length > 0 && { keys: keys.ranges }),
      ...(keys.omittedCount > 0 && { keys_omitted: keys.omittedCount }),
      ...details,
      request_bytes: requestBytes,
      response_bytes: bytes,
      took_ms: Math.round((clock.nowMs() - startedMs) * 1000) / 1000,
      code: grpcStatusNames[code] ?? String(code),
      ...(message === '' ? {} : { error: shown(message) }),
    };
    write(`${JSON.stringify(line)}\n`);
  }
}

function shown(text: string): string {
  return text === '' ? text : boundedText(text, shownLengthMax);
}
