import { messageOf, readUint64BE } from '@quorate/base';
import { type Message, MessageType } from '@quorate/raft';
import { decodeMessage } from '../codec/message-codec.ts';
import { messageBytesMax } from '../codec/message-stream-codec.ts';
import type { HandlerResponse, IncomingPeerRequest } from '../peer-http.ts';
import { probeJson } from '../protocol/documents.ts';
import {
  checkSender,
  clusterHeader,
  decodeUrls,
  encodeUrls,
  idFromText,
  idText,
  implementationName,
  PeerHeader,
  senderOf,
  senderUrlsOf,
} from '../protocol/headers.ts';
import { type Headers, methodNotAllowed, plainError } from '../protocol/responses.ts';
import type { PeerContext } from '../transport/peer-context.ts';
import { isForRaft, type PeerRegistry } from '../transport/peer-registry.ts';
import { isStreamKind } from '../transport/stream-kind.ts';
import { BodyReader, readWhole, withStallTimeout } from './body.ts';

/** The label for snapshots whose sender is unknown. */
const unknownSender = 'UNKNOWN_SNAPSHOT_SENDER';

/**
 * Serves the paths that carry raft messages. The order of the checks is etcd's
 * (docs/spec/peer-protocol.md#checks-of-the-receiver).
 */
export class RaftRoutes {
  private readonly context: PeerContext;
  private readonly registry: PeerRegistry;

  constructor(context: PeerContext, registry: PeerRegistry) {
    this.context = context;
    this.registry = registry;
  }

  /** GET /raft/stream/KIND/FROM */
  stream(request: IncomingPeerRequest): HandlerResponse {
    if (request.method !== 'GET') return methodNotAllowed('GET');
    const { local, source, warnings } = this.context;
    const headers = { ...clusterHeader(this.context.local), [PeerHeader.serverVersion]: local.serverVersion };
    const rejected = this.rejectSender(request, headers);
    if (rejected !== undefined) return rejected;
    const [, kind, fromText] = /^\/raft\/stream\/([^/]*)(?:\/([^/]*))?$/.exec(request.path) ?? [];
    if (kind === undefined || fromText === undefined || !isStreamKind(kind))
      return plainError(404, 'invalid path', headers);
    const from = idFromText(fromText);
    if (from === undefined) return plainError(404, 'invalid from', headers);
    if (source.isRemoved(from)) {
      warnings.warn(fromText, 'rejected stream from remote peer because it was removed', {
        'local-member-id': local.memberId,
        'remote-peer-id-stream-handler': local.memberId,
        'remote-peer-id-from': from,
      });
      return plainError(410, 'removed member', headers);
    }
    const urls = senderUrlsOf((name) => request.header(name));
    if (!this.registry.isPeer(from)) {
      if (urls !== undefined) this.registry.addRemote(from, urls);
      warnings.warn(fromText, 'failed to find remote peer in cluster', {
        'local-member-id': local.memberId,
        'remote-peer-id-stream-handler': local.memberId,
        'remote-peer-id-from': from,
        'cluster-id': local.clusterId,
      });
      return plainError(404, 'error sender not found', headers);
    }
    if (request.header('x-raft-to') !== idText(local.memberId)) return plainError(412, 'to field mismatch', headers);
    const named = { ...headers, [PeerHeader.implementation]: implementationName };
    return { kind: 'stream', headers: named, attach: (sink) => this.registry.attach(from, kind, sink, urls) };
  }

  /** POST /raft */
  async message(request: IncomingPeerRequest): Promise<HandlerResponse> {
    if (request.method !== 'POST') return methodNotAllowed('POST');
    const headers = clusterHeader(this.context.local);
    const rejected = this.rejectSender(request, headers);
    if (rejected !== undefined) return rejected;
    this.addSender(request);
    const { clock, limits, metrics, source, warnings } = this.context;
    let body: Uint8Array;
    try {
      body = await readWhole(withStallTimeout(clock, request.body, limits.stallMs), messageBytesMax);
    } catch (error) {
      warnings.warn('', 'failed to read Raft message', { remote: request.remote, error: messageOf(error) });
      metrics.receivedFailures(request.remote).add(1);
      return { ...plainError(400, 'error reading raft message', headers), isLast: true };
    }
    let message: Message;
    try {
      message = decodeMessage(body);
    } catch (error) {
      warnings.warn('', 'failed to unmarshal Raft message', { remote: request.remote, error: messageOf(error) });
      metrics.receivedFailures(request.remote).add(1);
      return plainError(400, 'error unmarshalling raft message', headers);
    }
    metrics.receivedBytes(message.from).add(body.length);
    const reason = this.registry.rejectionReason(message);
    if (reason !== undefined) {
      const fields = { 'remote-peer-id': message.from, error: reason };
      warnings.warn(idText(message.from), 'failed to process Raft message', fields);
      // The status is never 403, which etcd intends: a sender that receives it by mistake would stop for good.
      return { ...plainError(500, 'error processing raft message', headers), isLast: true };
    }
    if (isForRaft(message)) source.receive(message);
    return { kind: 'whole', status: 204, headers, body: '' };
  }

  /** POST /raft/snapshot */
  async snapshot(request: IncomingPeerRequest): Promise<HandlerResponse> {
    const { clock, limits, metrics } = this.context;
    const headers = clusterHeader(this.context.local);
    const rejected = request.method === 'POST' ? this.rejectSender(request, headers) : methodNotAllowed('POST');
    if (rejected !== undefined) {
      metrics.snapshotReceive(unknownSender).failures.add(1);
      return rejected;
    }
    this.addSender(request);
    const sender = senderOf((name) => request.header(name))?.id ?? unknownSender;
    const reader = new BodyReader(withStallTimeout(clock, request.body, limits.snapshotStallMs ?? limits.stallMs));
    const fail = (status: number, text: string, what = 'failed to receive a snapshot'): HandlerResponse => {
      metrics.snapshotReceive(sender).failures.add(1);
      this.context.logger.warn(what, { 'remote-snapshot-sender-id': sender, error: text });
      return { ...plainError(status, text, headers), isLast: true };
    };
    let message: Message;
    try {
      message = await this.readSnapshotMessage(reader);
    } catch (error) {
      await reader.close();
      return fail(400, `failed to decode raft message (${messageOf(error)})`);
    }
    const reason = message.type === MessageType.MsgSnap ? this.registry.rejectionReason(message) : undefined;
    if (message.type !== MessageType.MsgSnap || reason !== undefined) {
      await reader.close();
      return reason === undefined
        ? fail(400, 'wrong raft message type')
        : fail(500, `failed to process raft message (${reason})`);
    }
    return (await this.receiveSnapshot(message, reader, fail)) ?? { kind: 'whole', status: 204, headers, body: '' };
  }

  /** /raft/probing, for any method */
  probing(): HandlerResponse {
    const headers = { 'Content-Type': 'text/plain; charset=utf-8' };
    return { kind: 'whole', status: 200, headers, body: `${probeJson(this.context.clock.wallMs())}\n` };
  }

  private async readSnapshotMessage(reader: BodyReader): Promise<Message> {
    const { snapshotMessageBytesMax } = this.context.limits;
    const length = readUint64BE(await reader.read(8), 0);
    if (!(length <= snapshotMessageBytesMax)) throw new Error('the message is too large');
    return decodeMessage(await reader.read(length));
  }

  /**
   * Receives the database of a snapshot. Returns undefined if it is on disk and raft has the message, else the error
   * response.
   */
  private async receiveSnapshot(
    message: Message,
    reader: BodyReader,
    fail: (status: number, text: string, what?: string) => HandlerResponse,
  ): Promise<HandlerResponse | undefined> {
    const { clock, local, logger, metrics, source } = this.context;
    const cells = metrics.snapshotReceive(message.from);
    const startedMs = clock.nowMs();
    const fields = {
      'local-member-id': local.memberId,
      'remote-snapshot-sender-id': message.from,
      'incoming-snapshot-index': message.snapshot?.metadata.index ?? 0,
    };
    logger.info('receiving database snapshot', fields);
    cells.inflight.add(1);
    let bytes = 0;
    const counted = async function* (): AsyncGenerator<Uint8Array, void, undefined> {
      for await (const chunk of reader.rest()) {
        bytes += chunk.length;
        yield chunk;
      }
    };
    try {
      await source.receiveSnapshot(message, counted());
    } catch (error) {
      await reader.close();
      const text = `failed to save KV snapshot (${messageOf(error)})`;
      return fail(500, text, 'failed to save incoming database snapshot');
    } finally {
      cells.inflight.add(-1);
    }
    metrics.receivedBytes(message.from).add(bytes);
    cells.successes.add(1);
    cells.seconds.observe((clock.nowMs() - startedMs) / 1000);
    logger.info('received and saved database snapshot', { ...fields, bytes });
    return undefined;
  }

  /**
   * Returns the error response if the sender belongs to another cluster, has an incompatible version, or may be a copy.
   */
  private rejectSender(request: IncomingPeerRequest, headers: Headers): HandlerResponse | undefined {
    const check = checkSender((name) => request.header(name), this.context.local);
    if (check === 'ok') return this.rejectPossibleCopy(request, headers);
    if (check === 'malformed') return { kind: 'abort' };
    if (check === 'cluster ID mismatch') this.context.foreignPeers.record((name) => request.header(name));
    const host = request.remote.replace(/:\d*$/, '');
    const fields = { remote: request.remote, path: request.path, error: check };
    this.context.warnings.warn(`${host} ${check}`, 'request was refused', fields);
    return plainError(412, check, headers);
  }

  private rejectPossibleCopy(request: IncomingPeerRequest, headers: Headers): HandlerResponse | undefined {
    const header = (name: string) => request.header(name);
    const checkedUrls = decodeUrls(header(PeerHeader.checkedUrls));
    const sender = checkedUrls && senderOf(header);
    if (checkedUrls === undefined || sender === undefined) return undefined;
    const urls = this.context.copyGate?.uncheckedUrls(sender.id, checkedUrls) ?? [];
    if (urls.length === 0) return undefined;
    const unchecked = { [PeerHeader.uncheckedUrls]: encodeUrls(urls) };
    return plainError(503, 'this member knows the sender at other URLs', { ...headers, ...unchecked });
  }

  private addSender(request: IncomingPeerRequest): void {
    const sender = senderOf((name) => request.header(name));
    if (sender !== undefined) this.registry.addRemote(sender.id, sender.urls);
  }
}
