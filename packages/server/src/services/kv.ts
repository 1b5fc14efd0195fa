import {
  canonicalEncoding,
  type ErrorSymbol,
  etcdserverpb,
  GrpcStatus,
  services,
  varintLength,
  writeField,
  writeVarint,
} from '@quorate/api';
import { copyBytes, emptyBytes } from '@quorate/base';
import {
  type ApplyResult,
  checkDeleteRangeRequest,
  checkPutRequest,
  checkTxnRequest,
  isReadOnlyTxn,
  isSerializableTxn,
  putCost,
  putsDeletedKey,
  type Quota,
  readTxn,
  type TxnResult,
  txnCost,
} from '@quorate/state-machine';
import { type GrpcServer, meteredSteps, type UnaryCall } from '@quorate/transport';
import { RequestField } from '../replica/proposals.ts';
import { CallOutcome } from './call-outcome.ts';
import { enclosedResult, enclosingTxn } from './enclosing-txn.ts';
import { fieldLength, type HeaderBytes } from './header-bytes.ts';
import type { MemberContext } from './member-context.ts';
import { costOfPlainPut } from './plain-put.ts';
import { refuseCall } from './preconditions.ts';
import { type RangeSource, registerRange } from './range.ts';
import { compactAttributes, deleteAttributes, putAttributes, txnAttributes } from './request-spans.ts';
import { holdForResponse, rangeBytes, txnBytes } from './response-estimate.ts';
import { decodeRequest, failCall, replyBuffer, replyMessage, responseBuffer } from './responses.ts';
import { serveLinearizableRead } from './serve-linearizable-read.ts';

/** The dependencies of the key-value service, besides the member. */
export interface KeyValueSource extends RangeSource {
  readonly quota: Quota;
  readonly txnOpsMax: number;
  /** Raises the NOSPACE alarm, unless it is raised already, and then fails the call. */
  refuseForSpace(call: UnaryCall): void;
}

const methods = services.KV.methods;

/** Serves etcdserverpb.KV. */
export function registerKeyValue(server: GrpcServer, member: MemberContext, source: KeyValueSource): void {
  registerRange(server, member, source);
  server.registerUnary(methods.Put.path, (call, bytes) => servePut(call, bytes, member, source));
  server.registerUnary(methods.DeleteRange.path, (call, bytes) => serveDeleteRange(call, bytes, member, source));
  server.registerUnary(methods.Txn.path, (call, bytes) => serveTxn(call, bytes, member, source));
  server.registerUnary(methods.Compact.path, (call, bytes) => serveCompact(call, bytes, member, source));
}

function servePut(call: UnaryCall, bytes: Uint8Array, member: MemberContext, source: KeyValueSource): void {
  if (refuseCall(call, member, false)) return;
  let cost = costOfPlainPut(bytes);
  let proposal = bytes;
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
    if (request.prevKv) holdForResponse(call, rangeBytes(source.store, request.key, emptyBytes));
    proposal = canonicalEncoding(etcdserverpb.PutRequest, request, bytes);
  }
  if (!source.quota.allows(cost)) {
    source.refuseForSpace(call);
    return;
  }
  member.spans?.begin(call, 'put', bytes, putAttributes);
  member.access.propose(call, RequestField.put, proposal, new PutOutcome(call, source.header));
}

class PutOutcome extends CallOutcome<UnaryCall, HeaderBytes> {
  /** Encodes `PutResponse { 1: header, 2: prev_kv }`. */
  protected respond(result: ApplyResult): void {
    if (result.kind !== 'put') return;
    const { prevKv } = result;
    const size = prevKv === undefined ? 0 : prevKv.length;
    const target = responseBuffer(size);
    let position = this.context.writeField(result.revision, target, 0);
    if (prevKv !== undefined) position = writeField(0x12, prevKv, target, position);
    replyBuffer(this.call, target, position);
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
  member.spans?.begin(call, 'delete_range', request, deleteAttributes);
  if (request.prevKv) holdForResponse(call, rangeBytes(source.store, request.key, request.rangeEnd));
  const proposal = canonicalEncoding(etcdserverpb.DeleteRangeRequest, request, bytes);
  member.access.propose(call, RequestField.deleteRange, proposal, new DeleteOutcome(call, source.header));
}

class DeleteOutcome extends CallOutcome<UnaryCall, HeaderBytes> {
  protected respond(result: ApplyResult): void {
    if (result.kind !== 'delete') return;
    const { deleted, prevKvs, revision } = result;
    const response = etcdserverpb.DeleteRangeResponseRaw.create({
      header: this.context.encode(revision),
      deleted,
      prevKvs,
    });
    replyMessage(this.call, etcdserverpb.DeleteRangeResponseRaw, response);
  }
}

function serveTxn(call: UnaryCall, bytes: Uint8Array, member: MemberContext, source: KeyValueSource): void {
  if (refuseCall(call, member, false)) return;
  const request = decodeRequest(call, etcdserverpb.TxnRequest, bytes);
  if (request === undefined) return;
  if (!source.quota.allows(txnCost(request))) {
    source.refuseForSpace(call);
    return;
  }
  const symbol = checkTxnRequest(request, source.txnOpsMax);
  if (symbol !== undefined) {
    failCall(call, symbol);
    return;
  }
  member.spans?.begin(call, 'txn', request, txnAttributes);
  if (!isReadOnlyTxn(request)) {
    holdForResponse(call, txnBytes(source.store, request));
    const proposal = canonicalEncoding(etcdserverpb.TxnRequest, request, bytes);
    const enclosing = enclosingTxn(request, proposal, member.gate.admitsOldReleases);
    const outcome = new (enclosing === undefined ? TxnOutcome : EnclosedTxnOutcome)(call, source.header);
    if (putsDeletedKey(request)) proposeDeleteAndPut(call, copyBytes(enclosing ?? proposal), outcome, member);
    else member.access.propose(call, RequestField.txn, enclosing ?? proposal, outcome);
    return;
  }
  const { access } = member;
  const mayReadNow = isSerializableTxn(request) || source.reads.isReadable();
  if (mayReadNow && !access.isAuthEnabled && isShort(request)) {
    runReadOnlyTxn(call, request, member, source);
    return;
  }
  const owned = etcdserverpb.TxnRequest.decode(copyBytes(bytes));
  const readAndReply = () => {
    access.admit(
      call,
      (identity) => access.permissions.checkTxn(identity, owned),
      () => runReadOnlyTxn(call, owned, member, source),
    );
  };
  if (mayReadNow) readAndReply();
  else serveLinearizableRead(source.reads, call, readAndReply);
}

function proposeDeleteAndPut(
  call: UnaryCall,
  txn: Uint8Array,
  outcome: TxnOutcome,
  { access, gate }: MemberContext,
): void {
  const propose = () => access.propose(call, RequestField.txn, txn, outcome);
  access.asUser(call, () => gate.unlessAffected(call, ['delete-and-put'], propose));
}

/** Returns whether a read-only transaction completes in one step. Then its bytes need not be copied. */
function isShort({ compare, success, failure }: etcdserverpb.TxnRequest): boolean {
  return (
    compare.length + success.length + failure.length <= 32 &&
    compare.every(({ rangeEnd }) => rangeEnd.length === 0) &&
    [...success, ...failure].every(({ requestRange }) => requestRange?.rangeEnd.length === 0)
  );
}

/** Runs the transaction in slices, unless its first step completes it. */
function runReadOnlyTxn(
  call: UnaryCall,
  request: etcdserverpb.TxnRequest,
  { slices, logger }: MemberContext,
  { store, header }: KeyValueSource,
): void {
  const revision = store.currentRevision;
  const reply = (result: TxnResult | ErrorSymbol) => {
    if (typeof result === 'string') failCall(call, result);
    else replyTxn(call, header, revision, result.succeeded, result.responses);
  };
  const steps = readTxn(store, request);
  const first = steps.next();
  if (first.done) {
    reply(first.value);
    return;
  }
  slices.finishSteps(meteredSteps(call, steps)).then(reply, (error: unknown) => {
    logger.error('transaction failed', { error: String(error) });
    call.fail(GrpcStatus.Unknown, String(error));
  });
}

class TxnOutcome extends CallOutcome<UnaryCall, HeaderBytes> {
  protected respond(result: ApplyResult): void {
    if (result.kind === 'txn') replyTxn(this.call, this.context, result.revision, result.succeeded, result.responses);
  }
}

class EnclosedTxnOutcome extends TxnOutcome {
  protected override respond(result: ApplyResult): void {
    if (result.kind === 'txn') super.respond({ ...result, ...enclosedResult(result) });
  }
}

/** Responds with `TxnResponse { 1: header, 2: succeeded, 3: responses }`. */
function replyTxn(
  call: UnaryCall,
  header: HeaderBytes,
  revision: number,
  succeeded: boolean,
  responses: readonly Uint8Array[],
): void {
  let size = 0;
  for (const response of responses) size += fieldLength(response.length);
  const target = responseBuffer(size);
  let position = header.writeField(revision, target, 0);
  if (succeeded) {
    target[position++] = 0x10;
    target[position++] = 1;
  }
  for (const response of responses) {
    target[position++] = 0x1a;
    position = writeVarint(response.length, target, position);
    target.set(response, position);
    position += response.length;
  }
  replyBuffer(call, target, position);
}

function serveCompact(call: UnaryCall, bytes: Uint8Array, member: MemberContext, source: KeyValueSource): void {
  if (refuseCall(call, member, false)) return;
  const request = decodeRequest(call, etcdserverpb.CompactionRequest, bytes);
  if (request === undefined) return;
  member.spans?.begin(call, 'compact', request, compactAttributes);
  const outcome = new CompactOutcome(call, { source, physical: request.physical });
  const { access } = member;
  const proposal = canonicalEncoding(etcdserverpb.CompactionRequest, request, bytes);
  access.propose(call, RequestField.compaction, proposal, outcome, access.checkAdmin);
}

interface CompactContext {
  readonly source: KeyValueSource;
  readonly physical: boolean;
}

class CompactOutcome extends CallOutcome<UnaryCall, CompactContext> {
  protected respond(result: ApplyResult): void {
    if (result.kind !== 'compaction') return;
    const { source, physical } = this.context;
    const { header, store } = source;
    const reply = () => {
      const response = { header: header.encode(store.currentRevision) };
      replyMessage(this.call, compactionResponse, response);
    };
    if (physical) result.physical.then(reply, (error: Error) => this.call.fail(GrpcStatus.Unknown, error.message));
    else reply();
  }
}

/** Encodes a CompactionResponse around an encoded header. */
const compactionResponse = {
  byteLength: (message: { header: Uint8Array }) => 1 + varintLength(message.header.length) + message.header.length,
  write: (message: { header: Uint8Array }, target: Uint8Array, position: number) =>
    writeField(0x0a, message.header, target, position),
};
