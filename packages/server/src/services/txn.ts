import { canonicalEncoding, type ErrorSymbol, etcdserverpb, writeField } from '@quorate/api';
import { copyBytes, type Steps } from '@quorate/base';
import {
  type ApplyResult,
  checkTxnRequest,
  type Encoded,
  encodeField,
  inlineBytesMax,
  isReadOnlyTxn,
  isSerializableTxn,
  putsDeletedKey,
  readsInGap,
  readTxn,
  type TxnResult,
  txnCost,
} from '@quorate/state-machine';
import type { UnaryCall } from '@quorate/transport';
import type { PermissionCheck } from '../auth/access.ts';
import { laterSpan, txnAttributes } from '../calls/request-spans.ts';
import { decodeRequest, replyBuffer, responseBuffer, shortRequestBytes } from '../calls/responses.ts';
import { RequestField } from '../replica/proposals.ts';
import { CallOutcome } from './call-outcome.ts';
import { enclosedResponse, enclosingTxn, hasSucceeded } from './enclosing-txn.ts';
import { fieldLength, type HeaderBytes } from './header-bytes.ts';
import { LongResponse, replyApplied } from './long-response.ts';
import type { MemberContext } from './member-context.ts';
import { refuseUnlessServing } from './preconditions.ts';
import type { RangeSource } from './range.ts';
import { serveLinearizableRead } from './serve-linearizable-read.ts';

/** The dependencies of the key-value service, besides the member. */
export interface KeyValueSource extends RangeSource {
  readonly txnOpsMax: number;
}

const { TxnRequest, TxnResponseRaw } = etcdserverpb;

/** Serves KV.Txn. */
export function serveTxn(call: UnaryCall, bytes: Uint8Array, member: MemberContext, source: KeyValueSource): void {
  if (refuseUnlessServing(call, member, false)) return;
  const { access } = member;
  // Only a user may make the member decode a long transaction, whether it reads or writes.
  if (access.isAuthEnabled && bytes.length > shortRequestBytes && !hasUser(call, bytes, member, source)) return;
  const request = decodeRequest(call, TxnRequest, bytes, source.txnOpsMax);
  if (request === undefined) return;
  const symbol = checkTxnRequest(request, source.txnOpsMax);
  if (symbol !== undefined) member.writes.refuseInvalid(call, symbol, txnCost(request));
  else if (isReadOnlyTxn(request)) serveRead(call, request, bytes, member, source);
  else if (readsInGap(request, source.store.descent))
    member.writes.refuseInvalid(call, 'ErrGRPCCompacted', txnCost(request));
  else serveWrite(call, request, bytes, member, source);
}

/** Returns false if the call has failed, or if it is served again after the entry of its token. */
function hasUser(call: UnaryCall, bytes: Uint8Array, member: MemberContext, source: KeyValueSource): boolean {
  let owned = bytes;
  if (!member.access.waitForToken(call, () => serveTxn(call, owned, member, source)))
    return member.access.identifyWriter(call, bytes.length) !== undefined;
  owned = copyBytes(bytes);
  return false;
}

function serveWrite(
  call: UnaryCall,
  request: etcdserverpb.TxnRequest,
  bytes: Uint8Array,
  { writes, access, compatibility, spans }: MemberContext,
  source: KeyValueSource,
): void {
  const proposal = canonicalEncoding(TxnRequest, request, bytes);
  const enclosing = enclosingTxn(request, proposal, compatibility.admitsOldReleases);
  const differs = putsDeletedKey(request);
  writes.admit({
    call,
    field: RequestField.txn,
    request: enclosing ?? proposal,
    outcome: new (enclosing === undefined ? TxnOutcome : EnclosedTxnOutcome)(call, source),
    quotaCost: txnCost(request),
    beginSpan: spans && laterSpan(spans, call, 'txn', request, txnAttributes),
    permission: differs ? access.checkUser : undefined,
    reads: request,
    differences: differs ? ['delete-and-put'] : undefined,
  });
}

function serveRead(
  call: UnaryCall,
  request: etcdserverpb.TxnRequest,
  bytes: Uint8Array,
  member: MemberContext,
  source: KeyValueSource,
): void {
  const { access } = member;
  member.spans?.begin(call, 'txn', request, txnAttributes);
  const mayReadNow = isSerializableTxn(request) || source.reads.isReadable();
  if (mayReadNow && !access.isAuthEnabled && isShort(request)) {
    const response = new LongResponse(source.responses, call);
    const revision = source.store.currentRevision;
    const steps = readTxn(source.store, request, response.draft);
    const first = firstStep(response, steps);
    if (first === undefined) return;
    if (first.done && response.draft.size.inlineBytesLeft >= 0) {
      replyRead(call, response, source.header, revision, first.value);
      return;
    }
    // The values are long. The request is a view on the socket's buffer, so the read begins again with a copy.
    steps.return('ErrGRPCCanceled');
    response.close();
  }
  const owned = TxnRequest.decode(copyBytes(bytes));
  const check: PermissionCheck = (identity) => access.permissions.checkTxn(identity, owned);
  const readAndReply = () => access.admit(call, check, () => read(call, owned, bytes.length, source, check));
  if (mayReadNow) readAndReply();
  else serveLinearizableRead(source.reads, call, readAndReply);
}

/** Returns whether a read-only transaction usually completes in one step. Then its bytes need not be copied. */
function isShort({ compare, success, failure }: etcdserverpb.TxnRequest): boolean {
  return (
    compare.length + success.length + failure.length <= 32 &&
    compare.every(({ rangeEnd }) => rangeEnd.length === 0) &&
    [...success, ...failure].every(({ requestRange }) => requestRange?.rangeEnd.length === 0)
  );
}

/** Returns undefined if the step has failed the call. */
function firstStep<Result>(
  response: LongResponse<UnaryCall>,
  steps: Steps<Result>,
): IteratorResult<unknown, Result> | undefined {
  try {
    return steps.next();
  } catch (error) {
    response.failWith(error);
    return undefined;
  }
}

function read(
  call: UnaryCall,
  request: etcdserverpb.TxnRequest,
  requestBytes: number,
  { store, header, responses }: KeyValueSource,
  check: PermissionCheck,
): void {
  const revision = store.currentRevision;
  const response = new LongResponse(responses, call);
  response.draft.size.heldBytes = requestBytes;
  const steps = readTxn(store, request, response.draft);
  const reply = (last?: { readonly value: TxnResult | ErrorSymbol }) => {
    if (last !== undefined) replyRead(call, response, header, revision, last.value);
  };
  const first = firstStep(response, steps);
  if (first?.done === false || response.draft.size.inlineBytesLeft < 0) response.guard(check);
  if (first === undefined || first.done) reply(first);
  else void response.prepare(steps).then(reply);
}

function replyRead(
  call: UnaryCall,
  response: LongResponse<UnaryCall>,
  header: HeaderBytes,
  revision: number,
  result: TxnResult | ErrorSymbol,
): void {
  if (typeof result === 'string') {
    response.fail(result);
    return;
  }
  call.note?.({ succeeded: result.succeeded, writes: false });
  if (replyShortTxn(call, header, revision, result)) response.close();
  else response.reply(txnParts(header, revision, result));
}

class TxnOutcome extends CallOutcome<UnaryCall, KeyValueSource> {
  protected respond(result: ApplyResult): void {
    const { header, responses } = this.context;
    if (result.kind !== 'txn') return;
    this.call.note?.({ succeeded: result.succeeded, writes: result.hasWritten });
    if (replyShortTxn(this.call, header, result.revision, result)) return;
    replyApplied(responses, this.call, result.draft, txnParts(header, result.revision, result));
  }
}

class EnclosedTxnOutcome extends CallOutcome<UnaryCall, KeyValueSource> {
  protected respond(result: ApplyResult): void {
    if (result.kind !== 'txn') return;
    const { header, responses } = this.context;
    const fields = enclosedResponse(result);
    this.call.note?.({ succeeded: hasSucceeded(fields), writes: result.hasWritten });
    replyApplied(responses, this.call, result.draft, [headOf(header, result.revision, false), ...fields]);
  }
}

const headOf = (header: HeaderBytes, revision: number, succeeded: boolean): Uint8Array =>
  TxnResponseRaw.encode({ header: header.encode(revision), succeeded, responses: [] });

/** Returns the parts of `TxnResponse { 1: header, 2: succeeded, 3: responses }`. */
const txnParts = (header: HeaderBytes, revision: number, { succeeded, responses }: TxnResult): Encoded[] => [
  headOf(header, revision, succeeded),
  ...responses.map((response) => encodeField(3, [response])),
];

/** Responds if the response is short. Returns false otherwise. */
function replyShortTxn(
  call: UnaryCall,
  header: HeaderBytes,
  revision: number,
  { succeeded, responses }: TxnResult,
): boolean {
  let size = 0;
  for (const response of responses) size += fieldLength(response.length);
  if (size > inlineBytesMax) return false;
  const target = responseBuffer(size);
  let position = header.writeField(revision, target, 0);
  if (succeeded) {
    target[position++] = 0x10;
    target[position++] = 1;
  }
  // Responses of this size are in one piece.
  for (const response of responses) position = writeField(0x1a, response as Uint8Array, target, position);
  replyBuffer(call, target, position);
  return true;
}
