// A proxy passes on the status of its own call. These proxies have no trailer that says whether they have sent the
// request, so the wording of their statuses is their protocol.

/** The other connection errors of grpc-go can follow a request that the member has received. */
export const isUnsentByGrpcGo = (message: string): boolean =>
  /^connection error: desc = "transport: (?:Error while dialing|authentication handshake failed)/.test(message);

/** A channel that a program has written for a preview build reports the same texts as the proxy of such a build. */
export const isUnprocessedInPreviewBuild = (message: string): boolean =>
  /^(?:connection error: (?!desc = )|stream terminated by RST_STREAM with error code: 7$)/.test(message);
