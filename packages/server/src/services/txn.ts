import { canonicalEncoding, type ErrorSymbol, etcdserverpb, GrpcStatus, writeField } from '@quorate/api';
import { copyBytes, type Steps } from '@quorate/base';
import {
  type ApplyResult,
  checkTxnRequest,
  chunksOf,
  encodeField,
  isReadOnlyTxn,
  isSerializableTxn,
  putsDeletedKey,
  type Quota,
  ResponseSize,
  readTxn,
  type TxnResult,
  txnCost,
} from '@quorate/state-machine';
import type { UnaryCall } from '@quorate/transport';
import { RequestField } from '../replica/proposals.ts';
import { admitWrite, waitsForToken } from './admit-write.ts';
import { CallOutcome } from './call-outcome.ts';
import { failAtDamage, failOrThrow } from './damaged-pages.ts';
import { enclosedResponse, enclosingTxn } from './enclosing-txn.ts';
import { fieldLength, type HeaderBytes } from './header-bytes.ts';
import { finishResponse, responseBytesMax } from './long-response.ts';
import type { MemberContext } from './member-context.ts';
import { refuseCall } from './preconditions.ts';
import type { RangeSource } from './range.ts';
import { txnAttributes } from './request-spans.ts';
import {
  copiedBytesMax,
  decodeRequest,
  failCall,
  replyBuffer,
  replyChunks,
  responseBuffer,
  shortRequestBytes,
} from './responses.ts';
import { serveLinearizableRead } from './serve-linearizable-read.ts';

/** The dependencies of the key-value service, besides the member. */
export interface KeyValueSource extends RangeSource {
  readonly quota: Quota;
  readonly txnOpsMax: number;
  /** Raises the NOSPACE alarm, unless it is raised already, and then fails the call. */
  refuseForSpace(call: UnaryCall): void;
}

const { TxnRequest, TxnResponseRaw } = etcdserverpb;

/** Serves KV.Txn. */
export function serveTxn(call: UnaryCall, bytes: Uint8Array, member: MemberContext, source: KeyValueSource): void {
  if (refuseCall(call, member, false) || waitsForToken(call, bytes, member, source, serveTxn)) return;
  const { access } = member;
  const denial = bytes.length > shortRequestBytes ? access.authorize(call, access.checkUser) : undefined;
  if (denial !== undefined) {
    failCall(call, denial);
    return;
  }
  const request = decodeRequest(call, TxnRequest, bytes, source.txnOpsMax);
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
  if (isReadOnlyTxn(request)) serveRead(call, request, bytes, member, source);
  else serveWrite(call, request, bytes, member, source);
}

function serveWrite(
  call: UnaryCall,
  request: etcdserverpb.TxnRequest,
  bytes: Uint8Array,
  member: MemberContext,
  { header, store }: KeyValueSource,
): void {
  const { access, gate } = member;
  const proposal = canonicalEncoding(TxnRequest, request, bytes);
  const enclosing = enclosingTxn(request, proposal, gate.admitsOldReleases);
  const outcome = new (enclosing === undefined ? TxnOutcome : EnclosedTxnOutcome)(call, header);
  if (!admitWrite(call, request, outcome, member, store)) return;
  if (!putsDeletedKey(request)) {
    access.propose(call, RequestField.txn, enclosing ?? proposal, outcome);
    return;
  }
  const owned = copyBytes(enclosing ?? proposal);
  const propose = () => access.propose(call, RequestField.txn, owned, outcome);
  access.asUser(call, () => gate.unlessAffected(call, ['delete-and-put'], propose));
}

function serveRead(
  call: UnaryCall,
  request: etcdserverpb.TxnRequest,
  bytes: Uint8Array,
  member: MemberContext,
  source: KeyValueSource,
): void {
  const { access } = member;
  const mayReadNow = isSerializableTxn(request) || source.reads.isReadable();
  if (mayReadNow && !access.isAuthEnabled && isShort(request)) {
    const { steps } = startRead(call, request, member, source) ?? {};
    if (steps === undefined) return;
    // The values are long. The request is a view on the socket's buffer, so the read begins again with a copy.
    steps.return('ErrGRPCCanceled');
  }
  const owned = TxnRequest.decode(copyBytes(bytes));
  const readAndReply = () => {
    access.admit(
      call,
      (identity) => access.permissions.checkTxn(identity, owned),
      () => finishRead(call, startRead(call, owned, member, source), member),
    );
  };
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

/** A read-only transaction that needs more than one step. */
interface LongRead {
  readonly steps: Steps<TxnResult | ErrorSymbol>;
  readonly size: ResponseSize;
  reply(result: TxnResult | ErrorSymbol): void;
}

/** Runs the first step of a read-only transaction. Returns undefined if that has ended the call. */
function startRead(
  call: UnaryCall,
  request: etcdserverpb.TxnRequest,
  member: MemberContext,
  { store, header }: KeyValueSource,
): LongRead | undefined {
  const revision = store.currentRevision;
  const reply = (result: TxnResult | ErrorSymbol) => {
    if (typeof result === 'string') failCall(call, result);
    else replyTxn(call, header, revision, result);
  };
  const size = new ResponseSize(responseBytesMax(call, member));
  const steps = readTxn(store, request, size);
  try {
    const first = steps.next();
    if (!first.done) return { steps, size, reply };
    reply(first.value);
  } catch (error) {
    failOrThrow(call, member, error);
  }
  return undefined;
}

function finishRead(call: UnaryCall, read: LongRead | undefined, member: MemberContext): void {
  const { slices, logger } = member;
  if (read === undefined) return;
  finishResponse(call, slices, read.steps, read.size).then(
    (result) => read.reply(result ?? 'ErrGRPCCanceled'),
    (error: unknown) => {
      if (failAtDamage(call, member, error)) return;
      logger.error('transaction failed', { error: String(error) });
      call.fail(GrpcStatus.Unknown, String(error));
    },
  );
}

class TxnOutcome extends CallOutcome<UnaryCall, HeaderBytes> {
  protected respond(result: ApplyResult): void {
    if (result.kind === 'txn') replyTxn(this.call, this.context, result.revision, result);
  }
}

class EnclosedTxnOutcome extends CallOutcome<UnaryCall, HeaderBytes> {
  protected respond(result: ApplyResult): void {
    if (result.kind !== 'txn') return;
    replyChunks(this.call, [headOf(this.context, result.revision, false), ...enclosedResponse(result)]);
  }
}

const headOf = (header: HeaderBytes, revision: number, succeeded: boolean): Uint8Array =>
  TxnResponseRaw.encode({ header: header.encode(revision), succeeded, responses: [] });

/** Responds with `TxnResponse { 1: header, 2: succeeded, 3: responses }`. */
function replyTxn(call: UnaryCall, header: HeaderBytes, revision: number, { succeeded, responses }: TxnResult): void {
  let size = 0;
  for (const response of responses) size += fieldLength(response.length);
  if (size > copiedBytesMax) {
    const chunks = [headOf(header, revision, succeeded)];
    for (const response of responses) chunksOf(encodeField(3, [response]), chunks);
    call.replyChunks(chunks);
    return;
  }
  const target = responseBuffer(size);
  let position = header.writeField(revision, target, 0);
  if (succeeded) {
    target[position++] = 0x10;
    target[position++] = 1;
  }
  // Responses of this size are in one piece.
  for (const response of responses) position = writeField(0x1a, response as Uint8Array, target, position);
  replyBuffer(call, target, position);
}
