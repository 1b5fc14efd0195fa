// A proxy passes on the status of its own call. etcd's proxy has no trailer that says whether it has sent the
// request, so the wording of its statuses is its protocol.

/** The other connection errors of grpc-go can follow a request that the member has received. */
export const isUnsentByGrpcGo = (message: string): boolean =>
  /^connection error: desc = "transport: (?:Error while dialing|authentication handshake failed)/.test(message);
