import {
  type Attributes,
  type Context,
  ROOT_CONTEXT,
  type Span,
  SpanKind,
  SpanStatusCode,
  type Tracer,
  trace,
} from '@opentelemetry/api';
import { W3CTraceContextPropagator } from '@opentelemetry/core';
import { GrpcStatus, grpcStatusName } from '@quorate/api';
import { boundedText, type Clock } from '@quorate/base';
import {
  type Call,
  type CallEnd,
  type HandlerWrapper,
  type Metadata,
  ObservedStreamCall,
  ObservedUnaryCall,
  type StreamCall,
  type StreamHandler,
  type UnaryCall,
  type UnaryHandler,
} from '@quorate/transport';
import {
  type RequestSpan,
  type RequestSpans,
  type SpanAttributes,
  spanTextLengthMax,
} from '../../calls/request-spans.ts';
import { toAttributes } from './attributes.ts';

const propagator = new W3CTraceContextPropagator();
/** A span keeps parts of the headers of its trace. Longer headers are invalid, and are ignored. */
const headerLengthMax = 2048;
const metadataGetter = {
  get: (metadata: Metadata, name: string) => {
    const value = metadata.get(name);
    return value === undefined || value.length > headerLengthMax ? undefined : value;
  },
  keys: (metadata: Metadata) => metadata.entries().map(([name]) => name),
};

/** These statuses are errors of the server, according to OpenTelemetry's conventions for gRPC. */
const failures: ReadonlySet<number> = new Set([
  GrpcStatus.Unknown,
  GrpcStatus.DeadlineExceeded,
  GrpcStatus.Unimplemented,
  GrpcStatus.Internal,
  GrpcStatus.Unavailable,
  GrpcStatus.DataLoss,
]);

export interface CallSpansDeps {
  readonly tracer: Tracer;
  readonly clock: Clock;
}

/**
 * Creates a span for each sampled call, and child spans for its parts. A call that another call makes, for example in
 * the lock service, has no span of its own.
 */
export class CallSpans implements HandlerWrapper, RequestSpans {
  private readonly deps: CallSpansDeps;

  constructor(deps: CallSpansDeps) {
    this.deps = deps;
  }

  unary(handler: UnaryHandler): UnaryHandler {
    return (call, message) => {
      const spans = this.spansOf(call);
      handler(spans === undefined ? call : new TracedUnaryCall(call, spans), message);
    };
  }

  stream(handler: StreamHandler): StreamHandler {
    return (call) => {
      const spans = this.spansOf(call);
      handler(spans === undefined ? call : new TracedStreamCall(call, spans));
    };
  }

  begin<Subject>(
    call: Call | undefined,
    name: string,
    subject: Subject,
    attributes: (subject: Subject) => SpanAttributes,
  ): RequestSpan | undefined {
    const makeAttributes = () => toAttributes(attributes(subject));
    if (call === undefined) return this.beginRoot(name, makeAttributes);
    return isTraced(call) ? call.spans.begin(name, makeAttributes) : undefined;
  }

  private beginRoot(name: string, attributes: () => Attributes): RequestSpan | undefined {
    const span = this.deps.tracer.startSpan(name, {}, ROOT_CONTEXT);
    if (!span.isRecording()) return undefined;
    span.setAttributes(attributes());
    return span;
  }

  /** Returns undefined if the call is not sampled. */
  private spansOf(call: Call): SpansOfCall | undefined {
    const { tracer, clock } = this.deps;
    if (call.parent !== undefined) return isTraced(call.parent) ? call.parent.spans.createNested() : undefined;
    const method = call.path.slice(1);
    const parent = propagator.extract(ROOT_CONTEXT, call.metadata, metadataGetter);
    const times = new SpanTimes(clock);
    const span = tracer.startSpan(method, { kind: SpanKind.SERVER, startTime: times.nowMs() }, parent);
    if (!span.isRecording()) return undefined;
    span.setAttributes({ 'rpc.method': method, 'rpc.system.name': 'grpc', ...serverAddress(call) });
    const own = { span, hasTimedOut: () => clock.nowMs() >= call.deadlineMs };
    return new SpansOfCall({ tracer, times, context: trace.setSpan(ROOT_CONTEXT, span) }, own);
  }
}

/** Returns the server address that the client connected to. A local call has no connection. */
function serverAddress({ peer }: Call): { 'server.address': string; 'server.port'?: number } {
  const { address, localAddress = address } = peer;
  const [, host, port] = /^\[?(.*?)\]?:(\d+)$/.exec(localAddress) ?? [];
  return host === undefined
    ? { 'server.address': localAddress }
    : { 'server.address': host, 'server.port': Number(port) };
}

/** Only the outer call has a span of its own. Nested calls have none. */
interface CallSpan {
  readonly span: Span;
  readonly hasTimedOut: () => boolean;
}

/** Returns the time of day with a finer resolution than the system clock, so that the spans of a call are in order. */
class SpanTimes {
  private readonly clock: Clock;
  private readonly offsetMs: number;

  constructor(clock: Clock) {
    this.clock = clock;
    this.offsetMs = clock.wallMs() - clock.nowMs();
  }

  nowMs(): number {
    return this.offsetMs + this.clock.nowMs();
  }
}

/** All spans of a call share these values. */
interface SharedCallState {
  readonly tracer: Tracer;
  readonly times: SpanTimes;
  readonly context: Context;
}

/** Creates the spans of an active call, and ends them with it. */
class SpansOfCall {
  private readonly shared: SharedCallState;
  private readonly own: CallSpan | undefined;
  private readonly onEnd: () => void;
  private readonly open = new Set<Span>();
  /** Nested calls have these spans. */
  private readonly inner = new Set<SpansOfCall>();
  private hasEnded = false;

  constructor(shared: SharedCallState, own: CallSpan | undefined, onEnd = () => {}) {
    this.shared = shared;
    this.own = own;
    this.onEnd = onEnd;
  }

  /** Creates the spans of a call that this one makes. */
  createNested(): SpansOfCall | undefined {
    if (this.hasEnded) return undefined;
    const inner: SpansOfCall = new SpansOfCall(this.shared, undefined, () => this.inner.delete(inner));
    this.inner.add(inner);
    return inner;
  }

  begin(name: string, attributes: () => Attributes): RequestSpan | undefined {
    if (this.hasEnded) return undefined;
    const { tracer, times, context } = this.shared;
    const span = tracer.startSpan(name, { attributes: attributes(), startTime: times.nowMs() }, context);
    this.open.add(span);
    return {
      end: () => {
        if (this.open.delete(span)) span.end(times.nowMs());
      },
    };
  }

  end({ code, message }: CallEnd): void {
    const nowMs = this.shared.times.nowMs();
    this.endSpans(nowMs);
    this.onEnd();
    if (this.own === undefined) return;
    const { span, hasTimedOut } = this.own;
    const isDeadlineExceeded = code === GrpcStatus.Canceled && hasTimedOut();
    const status = isDeadlineExceeded ? GrpcStatus.DeadlineExceeded : code;
    if (failures.has(status))
      span.setStatus({
        code: SpanStatusCode.ERROR,
        message: isDeadlineExceeded ? deadlineExceededText : boundedText(message, spanTextLengthMax),
      });
    span.setAttribute('rpc.response.status_code', conventionalName(status));
    span.end(nowMs);
  }

  private endSpans(nowMs: number): void {
    this.hasEnded = true;
    for (const inner of this.inner) inner.endSpans(nowMs);
    for (const span of this.open) span.end(nowMs);
    this.inner.clear();
    this.open.clear();
  }
}

const deadlineExceededText = 'context deadline exceeded';

/** Converts `PermissionDenied` to `PERMISSION_DENIED`. */
function conventionalName(code: number): string {
  if (code === GrpcStatus.Canceled) return 'CANCELLED';
  return grpcStatusName(code)
    .replace(/(?<=[a-z])(?=[A-Z])/g, '_')
    .toUpperCase();
}

interface Traced {
  readonly spans: SpansOfCall;
}

class TracedUnaryCall extends ObservedUnaryCall implements Traced {
  readonly spans: SpansOfCall;

  constructor(inner: UnaryCall, spans: SpansOfCall) {
    super(inner, (end) => spans.end(end));
    this.spans = spans;
  }
}

class TracedStreamCall extends ObservedStreamCall implements Traced {
  readonly spans: SpansOfCall;

  constructor(inner: StreamCall, spans: SpansOfCall) {
    super(
      inner,
      () => {},
      (end) => spans.end(end),
    );
    this.spans = spans;
  }
}

function isTraced(call: Call): call is Call & Traced {
  return call instanceof TracedUnaryCall || call instanceof TracedStreamCall;
}
