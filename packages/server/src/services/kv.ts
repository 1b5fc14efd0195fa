import { canonicalEncoding, etcdserverpb, services } from '@quorate/api';
import {
  type ApplyResult,
  checkDeleteRangeRequest,
  checkPutRequest,
  encodeField,
  putCost,
} from '@quorate/state-machine';
import type { GrpcServer, UnaryCall } from '@quorate/transport';
import { compactAttributes, deleteAttributes, laterSpan, putAttributes } from '../calls/request-spans.ts';
import {
  decodeRequest,
  failCall,
  failUnexpectedly,
  replyBuffer,
  replyMessage,
  responseBuffer,
} from '../calls/responses.ts';
import { RequestField } from '../replica/proposals.ts';
import { readsOfDelete, readsOfPut } from '../writes/write-cost.ts';
import { CallOutcome } from './call-outcome.ts';
import { replyApplied } from './long-response.ts';
import type { MemberContext } from './member-context.ts';
import { costOfPlainPut } from './plain-put.ts';
import { refuseUnlessServing, serveMethod } from './preconditions.ts';
import { registerRange } from './range.ts';
import { makeHeader } from './response-header.ts';
import { type KeyValueSource, serveTxn } from './txn.ts';

const methods = services.KV.methods;

/** Serves etcdserverpb.KV. */
export function registerKeyValue(server: GrpcServer, member: MemberContext, source: KeyValueSource): void {
  registerRange(server, member, source);
  server.registerUnary(methods.Put.path, (call, bytes) => servePut(call, bytes, member, source));
  server.registerUnary(methods.DeleteRange.path, (call, bytes) => serveDeleteRange(call, bytes, member, source));
  server.registerUnary(methods.Txn.path, (call, bytes) => serveTxn(call, bytes, member, source));
  serveMethod(server, member, methods.Compact, (call, request, bytes) =>
    serveCompact(call, request, bytes, member, source),
  );
}

function servePut(call: UnaryCall, bytes: Uint8Array, member: MemberContext, source: KeyValueSource): void {
  if (refuseUnlessServing(call, member, false)) return;
  const { writes, spans } = member;
  let quotaCost = costOfPlainPut(bytes);
  let request = bytes;
  let reads: etcdserverpb.TxnRequest | undefined;
  if (quotaCost < 0) {
    const put = decodeRequest(call, etcdserverpb.PutRequest, bytes);
    if (put === undefined) return;
    quotaCost = putCost(put.key.length, put.value.length);
    const symbol = checkPutRequest(put);
    if (symbol !== undefined) {
      writes.refuseInvalid(call, symbol, quotaCost);
      return;
    }
    reads = readsOfPut(put);
    request = canonicalEncoding(etcdserverpb.PutRequest, put, bytes);
  }
  const outcome = new PutOutcome(call, source);
  const beginSpan = spans && laterSpan(spans, call, 'put', bytes, putAttributes);
  writes.admit({ call, field: RequestField.put, request, outcome, quotaCost, beginSpan, reads });
}

class PutOutcome extends CallOutcome<UnaryCall, KeyValueSource> {
  /** Encodes `PutResponse { 1: header, 2: prev_kv }`. */
  protected respond(result: ApplyResult): void {
    if (result.kind !== 'put') return;
    const { previous, revision } = result;
    const { header, responses } = this.context;
    if (previous === undefined) {
      const target = responseBuffer(0);
      replyBuffer(this.call, target, header.writeField(revision, target, 0));
    } else
      replyApplied(responses, this.call, previous.draft, [encodeField(1, [header.encode(revision)]), previous.field]);
  }
}

function serveDeleteRange(call: UnaryCall, bytes: Uint8Array, member: MemberContext, source: KeyValueSource): void {
  if (refuseUnlessServing(call, member, false)) return;
  const request = decodeRequest(call, etcdserverpb.DeleteRangeRequest, bytes);
  if (request === undefined) return;
  const symbol = checkDeleteRangeRequest(request);
  if (symbol !== undefined) {
    failCall(call, symbol);
    return;
  }
  member.spans?.begin(call, 'delete_range', request, deleteAttributes);
  member.writes.admit({
    call,
    field: RequestField.deleteRange,
    request: canonicalEncoding(etcdserverpb.DeleteRangeRequest, request, bytes),
    outcome: new DeleteOutcome(call, source),
    reads: readsOfDelete(request),
  });
}

class DeleteOutcome extends CallOutcome<UnaryCall, KeyValueSource> {
  protected respond(result: ApplyResult): void {
    if (result.kind !== 'delete') return;
    const { deleted, prevKvs, revision, draft } = result;
    const head = { header: this.context.header.encode(revision), deleted, prevKvs: [] };
    replyApplied(this.context.responses, this.call, draft, [etcdserverpb.DeleteRangeResponseRaw.encode(head), prevKvs]);
  }
}

function serveCompact(
  call: UnaryCall,
  request: etcdserverpb.CompactionRequest,
  bytes: Uint8Array,
  member: MemberContext,
  source: KeyValueSource,
): void {
  member.spans?.begin(call, 'compact', request, compactAttributes);
  member.writes.admit({
    call,
    field: RequestField.compaction,
    request: canonicalEncoding(etcdserverpb.CompactionRequest, request, bytes),
    outcome: new CompactOutcome(call, { member, source, physical: request.physical }),
    permission: member.access.checkAdmin,
  });
}

interface CompactContext {
  readonly member: MemberContext;
  readonly source: KeyValueSource;
  readonly physical: boolean;
}

class CompactOutcome extends CallOutcome<UnaryCall, CompactContext> {
  /** Like etcd, the member rejects a physical compaction only after the earlier compactions have finished. */
  override applied(result: ApplyResult): void {
    if (this.context.physical) this.context.source.store.compactor.hurry();
    const complete = () => super.applied(result);
    if (result.kind === 'error' && this.context.physical && result.physical) result.physical.then(complete, complete);
    else complete();
  }

  protected respond(result: ApplyResult): void {
    if (result.kind !== 'compaction') return;
    const { member, physical } = this.context;
    const reply = () => replyMessage(this.call, etcdserverpb.CompactionResponse, { header: makeHeader(member) });
    if (physical) result.physical.then(reply, failUnexpectedly(this.call));
    else reply();
  }
}
