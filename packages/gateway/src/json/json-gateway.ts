import { AnyIdWatchRequest, AnyIdWatchResponse, type AnyMethod, allMethods, loadMethods, services } from '@quorate/api';
import type { LimitName, Refusals, SliceScheduler } from '@quorate/base';
import {
  Cancellation,
  GrpcStatus,
  type GrpcStatusError,
  type LocalClient,
  localPeer,
  type Peer,
} from '@quorate/transport';
import { type HttpRequest, type HttpResponse, splitTarget } from '../http-types.ts';
import type { GatewayCall } from './gateway-call.ts';
import { sendStatus } from './json-responses.ts';
import { metadataOf, timeoutOf } from './request-metadata.ts';
import { serveStream } from './stream-exchange.ts';
import { serveUnary } from './unary-exchange.ts';

export interface JsonGatewayOptions {
  /** The member accepts messages up to this size. */
  readonly messageBytesMax: number;
  /** The member accepts messages with up to this number of fields. */
  readonly fieldsMax?: number;
  readonly refusals?: Refusals | undefined;
  /** Resolves with an error if the member has users, and the call identifies none of them. */
  readonly checkCaller?: (metadata: GatewayCall['metadata'], peer: Peer) => Promise<GrpcStatusError | undefined>;
}

/** JSON text may write each character of a message as `\u0041`. */
const jsonPerMessageByte = 6;
/** Leaves space for names, numbers and braces around small values. */
const jsonOverheadBytes = 64 * 1024;

/** JSON may have the default values that protobuf omits. */
const valuesPerField = 1.5;

/** JSON can have watch ids that the generated codecs reject. */
function withAnyWatchId(method: AnyMethod): AnyMethod {
  if (method !== services.Watch.methods.Watch) return method;
  return { ...method, request: AnyIdWatchRequest, response: AnyIdWatchResponse };
}

/** Serves `/v3/`, the gRPC methods as JSON over HTTP. Each request is a local call of the same server. */
export class JsonGateway {
  private readonly client: LocalClient;
  private readonly slices: SliceScheduler;
  private readonly jsonBytesMax: number;
  private readonly options: JsonGatewayOptions;
  private readonly methods = new Map<string, AnyMethod>();
  private readonly countedBodies = new WeakSet<Uint8Array>();
  private lastLongText: Promise<unknown> = Promise.resolve();

  constructor(client: LocalClient, slices: SliceScheduler, options: JsonGatewayOptions) {
    this.client = client;
    this.slices = slices;
    this.options = options;
    this.jsonBytesMax = options.messageBytesMax * jsonPerMessageByte + jsonOverheadBytes;
    for (const method of [...allMethods, ...Object.values(loadMethods)]) {
      for (const { path } of method.http) this.methods.set(path, withAnyWatchId(method));
    }
  }

  private readonly afterLongTexts: GatewayCall['afterLongTexts'] = (parse) => {
    const result = this.lastLongText.then(parse);
    const forget = () => {};
    this.lastLongText = result.then(forget, forget);
    return result;
  };

  /** @param peer the client whose certificate identifies the user of a call without a token */
  serve(request: HttpRequest, response: HttpResponse, peer: Peer = localPeer): void {
    const method = this.methods.get(splitTarget(request.target).path);
    if (method === undefined) {
      sendStatus(response, GrpcStatus.notFound, 'Not Found');
    } else if (request.method !== 'POST') {
      sendStatus(response, GrpcStatus.unimplemented, 'Method Not Allowed');
    } else {
      const timeoutMs = timeoutOf(request);
      if (timeoutMs === undefined) {
        const text = request.headers.get('grpc-timeout') as string;
        sendStatus(response, GrpcStatus.invalidArgument, `invalid grpc-timeout: ${text}`);
        return;
      }
      const { client, slices, jsonBytesMax, countedBodies } = this;
      // A member ignores the certificate of a call with this metadata, because it would be that of a gateway.
      const metadata = metadataOf(request).filter(([name]) => peer === localPeer || name !== 'grpcgateway-accept');
      const jsonValuesMax = (this.options.fieldsMax ?? Number.POSITIVE_INFINITY) * valuesPerField;
      const checkCaller = async () => this.options.checkCaller?.(metadata, peer);
      const closed = new Cancellation();
      response.onClose(() => closed.cancel());
      const call = {
        method,
        client,
        slices,
        metadata,
        peer,
        timeoutMs,
        jsonBytesMax,
        jsonValuesMax,
        countedBodies,
        closed,
        checkCaller,
        afterLongTexts: this.afterLongTexts,
        reportRefusal: (limit: LimitName) => this.options.refusals?.report(limit, request.remoteAddress),
      };
      if (method.serverStreaming) serveStream(call, request, response);
      else serveUnary(call, request, response);
    }
  }
}
