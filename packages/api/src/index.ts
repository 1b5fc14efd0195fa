export * from './allocate.ts';
export * from './base64.ts';
export { decodeByteText, encodeByteText, isUtf8Text } from './byte-text.ts';
export { canonicalEncoding } from './canonical-encoding.ts';
export type { MemberCertificate } from './certificates.ts';
/** @internal */
export { certificateHeader, certificateUserHeader } from './certificates.ts';
export * from './codec.ts';
export * from './compare-versions.ts';
export * from './decode-error.ts';
export { decodeRequest } from './decode-request.ts';
export { decodeStored } from './decode-stored.ts';
export * from './descent.ts';
export * from './errors.ts';
export * from './field-limit.ts';
/** @internal */
export type { FieldTable } from './field-table.ts';
export * as authpb from './generated/authpb.ts';
export * as etcdserverpb from './generated/etcdserverpb.ts';
export * as healthpb from './generated/healthpb.ts';
export * as leasepb from './generated/leasepb.ts';
export * as membershippb from './generated/membershippb.ts';
export * as mvccpb from './generated/mvccpb.ts';
export * as raftpb from './generated/raftpb.ts';
export * as snappb from './generated/snappb.ts';
export * as v3electionpb from './generated/v3electionpb.ts';
export * as v3lockpb from './generated/v3lockpb.ts';
export * as walpb from './generated/walpb.ts';
export * from './go-json.ts';
export * from './grpc-status.ts';
export * from './history.ts';
export * from './instance-status.ts';
export * from './json.ts';
export * from './json-parse.ts';
export * from './key-range.ts';
export * from './known-differences.ts';
export * from './load-messages.ts';
export * from './load-methods.ts';
export * from './load-tables.ts';
export * from './member.ts';
export * from './member-json.ts';
/** @internal */
export {
  fullDiskProblem,
  memberProblemText,
  reportsFullDisk,
  reportsMemberProblem,
  reportsWriteRate,
  writeLimitText,
} from './member-reports.ts';
export * from './member-urls.ts';
export * from './raft-fields.ts';
export * from './services.ts';
export { headersOfProtocols, headersProtocol, protocolsOfHeaders } from './socket-headers.ts';
export * from './users-digest.ts';
export { decodeUtf8, decodeUtf8Lossy, encodeUtf8Shared, utf8Length, writeUtf8 } from './utf8.ts';
export { etcdVersion } from './version.ts';
export * from './watch-messages.ts';
export * from './wire.ts';
