import { etcdserverpb, type Init } from '@quorate/api';

const { PutRequest, RequestOp, WatchCreateRequest } = etcdserverpb;

/** Returns the operations of a transaction. */
export const puts = (all: readonly Init<etcdserverpb.PutRequest>[]): etcdserverpb.RequestOp[] =>
  all.map((put) => RequestOp.create({ requestPut: PutRequest.create(put) }));

export const watchCreation = (fields: Init<etcdserverpb.WatchCreateRequest>): Init<etcdserverpb.WatchRequest> => ({
  createRequest: WatchCreateRequest.create(fields),
});
