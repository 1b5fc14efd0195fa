import { GrpcStatus } from '@quorate/api';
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

/** The call is active until it has an `end`. */
interface RecordedCall {
  readonly path: string;
  readonly address: string;
  readonly startedWallMs: number;
  readonly startedMs: number;
  end?: CallEnd & { readonly tookMs: number };
}

/** A service has a list of calls for each of these minimum durations. The list after them has the failed calls. */
const durationMinsMs = [0, 50, 100, 200, 500, 1_000, 10_000, 100_000];
const errorList = durationMinsMs.length;
/** The list of active calls has this number, as on etcd's page. */
export const activeList = -1;
/** Each list keeps only its last calls. */
const callsPerListMax = 10;
/** One page lists up to this number of active calls. */
const activeCallsShownMax = 200;
/** The message of an error may repeat the caller's text. */
const messageLengthMax = 1024;

class ServiceCalls {
  readonly active = new Set<RecordedCall>();
  readonly lists: RecordedCall[][] = [...durationMinsMs, errorList].map(() => []);

  finish(record: RecordedCall, tookMs: number, isError: boolean): void {
    this.active.delete(record);
    this.lists.forEach((list, index) => {
      if (index === errorList ? isError : tookMs >= (durationMinsMs[index] as number)) prepend(list, record);
    });
  }
}

function prepend(list: RecordedCall[], record: RecordedCall): void {
  list.unshift(record);
  if (list.length > callsPerListMax) list.pop();
}

/**
 * Serves `/debug/requests`: the active calls of each service, and its last calls by duration and failure. As in etcd,
 * it needs `--log-level=debug` and a client on the same machine.
 */
export class RecentCalls implements HandlerWrapper {
  private readonly clock: Clock;
  private readonly services = new Map<string, ServiceCalls>();

  constructor(clock: Clock) {
    this.clock = clock;
  }

  unary(handler: UnaryHandler): UnaryHandler {
    return (call, message) => handler(isNested(call) ? call : new ObservedUnaryCall(call, this.begin(call)), message);
  }

  stream(handler: StreamHandler): StreamHandler {
    return (call) => handler(isNested(call) ? call : new ObservedStreamCall(call, () => {}, this.begin(call)));
  }

  /** @returns the function to call when the call ends */
  private begin({ path, peer }: Call): (end: CallEnd) => void {
    const { clock } = this;
    const record: RecordedCall = {
      path,
      address: peer.address,
      startedWallMs: clock.wallMs(),
      startedMs: clock.nowMs(),
    };
    const name = `grpc.Recv.${path.slice(1, path.lastIndexOf('/'))}`;
    const service = this.services.getOrInsertComputed(name, () => new ServiceCalls());
    service.active.add(record);
    return (end) => {
      const tookMs = clock.nowMs() - record.startedMs;
      record.end = { ...end, message: boundedText(end.message, messageLengthMax), tookMs };
      service.finish(record, tookMs, end.code !== GrpcStatus.OK);
    };
  }

  /** Returns the HTML page with the table of services, and one list of the selected service. */
  page(serviceName: string, list: number): string {
    const rows = [...this.services].sort(([a], [b]) => (a < b ? -1 : 1)).map(([name, service]) => rowOf(name, service));
    const selected = this.services.get(serviceName);
    const lines = selected === undefined ? '' : this.listOf(selected, list);
    return `<!DOCTYPE html>\n<title>/debug/requests</title>\n<table>\n${rows.join('\n')}\n</table>\n${lines}`;
  }

  private listOf(service: ServiceCalls, list: number): string {
    const calls = list === activeList ? [...service.active].slice(0, activeCallsShownMax) : (service.lists[list] ?? []);
    return `<pre>\n${calls.map((record) => escapeHtml(this.lineOf(record))).join('\n')}\n</pre>\n`;
  }

  private lineOf({ path, address, startedWallMs, startedMs, end }: RecordedCall): string {
    const tookMs = end?.tookMs ?? this.clock.nowMs() - startedMs;
    const status = end === undefined ? '…' : `${grpcStatusNames[end.code] ?? end.code} ${end.message}`.trim();
    return `${formatTime(startedWallMs)} ${(tookMs / 1000).toFixed(6)} ${path} from ${address}: ${status}`;
  }
}

function rowOf(name: string, { active, lists }: ServiceCalls): string {
  const cell = (list: number, text: string, count: number) =>
    `<td>${count === 0 ? `[${text}]` : `<a href="?fam=${name}&amp;b=${list}">[${text}]</a>`}</td>`;
  const texts = [...durationMinsMs.map((minMs) => `≥${minMs / 1000}s`), 'errors'];
  const cells = texts.map((text, list) => cell(list, text, lists[list]?.length ?? 0));
  return `<tr><td>${name}</td>${cell(activeList, `${active.size} active`, active.size)}${cells.join('')}</tr>`;
}

/** Tells whether another call has made this one, which is then part of that call. */
function isNested({ parent }: Call): boolean {
  return parent !== undefined;
}

function escapeHtml(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
}
