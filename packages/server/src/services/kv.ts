import { canonicalEncoding, etcdserverpb, services } from '@quorate/api';
import {
  type ApplyResult,
  checkDeleteRangeRequest,
  checkPutRequest,
  encodeField,
  putCost,
} from '@quorate/state-machine';
import type { GrpcServer, UnaryCall } from '@quorate/transport';
import { RequestField } from '../replica/proposals.ts';
import { admitWrite, txnOf, waitsForToken } from './admit-write.ts';
import { CallOutcome } from './call-outcome.ts';
import { replyApplied } from './long-response.ts';
import type { MemberContext } from './member-context.ts';
import { costOfPlainPut } from './plain-put.ts';
import { refuseCall, serveMethod } from './preconditions.ts';
import { registerRange } from './range.ts';
import { compactAttributes, deleteAttributes, putAttributes } from './request-spans.ts';
import { makeHeader } from './response-header.ts';
import { decodeRequest, failCall, failUnexpectedly, replyBuffer, replyMessage, responseBuffer } from './responses.ts';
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
  if (refuseCall(call, member, false)) return;
  let cost = costOfPlainPut(bytes);
  let proposal = bytes;
  const outcome = new PutOutcome(call, source);
  if (cost < 0) {
    const request = decodeRequest(call, etcdserverpb.PutRequest, bytes);
    if (request === undefined) return;
    cost = putCost(request.key.length, request.value.length);
    const symbol = checkPutRequest(request);
    // When the database is full, even a malformed put fails with the error for no space
    // (docs/spec/semantics.md#order-of-checks).
    if (symbol !== undefined && source.quota.allows(cost)) {
      failCall(call, symbol);
      return;
    }
    if (request.prevKv || request.ignoreValue) {
      if (waitsForToken(call, bytes, member, source, servePut)) return;
      if (!admitWrite(call, txnOf({ requestPut: request }), outcome, member, source.store)) return;
    }
    proposal = canonicalEncoding(etcdserverpb.PutRequest, request, bytes);
  }
  if (!source.quota.allows(cost)) {
    source.refuseForSpace(call);
    return;
  }
  member.spans?.begin(call, 'put', bytes, putAttributes);
  member.access.propose(call, RequestField.put, proposal, outcome);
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
  if (refuseCall(call, member, false)) return;
  const request = decodeRequest(call, etcdserverpb.DeleteRangeRequest, bytes);
  if (request === undefined) return;
  const symbol = checkDeleteRangeRequest(request);
  if (symbol !== undefined) {
    failCall(call, symbol);
    return;
  }
  if (waitsForToken(call, bytes, member, source, serveDeleteRange)) return;
  member.spans?.begin(call, 'delete_range', request, deleteAttributes);
  const outcome = new DeleteOutcome(call, source);
  const isPlain = request.rangeEnd.length === 0 && !request.prevKv;
  if (!isPlain && !admitWrite(call, txnOf({ requestDeleteRange: request }), outcome, member, source.store)) return;
  const proposal = canonicalEncoding(etcdserverpb.DeleteRangeRequest, request, bytes);
  member.access.propose(call, RequestField.deleteRange, proposal, outcome);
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
  const outcome = new CompactOutcome(call, { member, source, physical: request.physical });
  const { access } = member;
  const proposal = canonicalEncoding(etcdserverpb.CompactionRequest, request, bytes);
  access.propose(call, RequestField.compaction, proposal, outcome, access.checkAdmin);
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
