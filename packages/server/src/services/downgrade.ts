import { type ErrorSymbol, etcdserverpb } from '@quorate/api';
import type { UnaryCall } from '@quorate/transport';
import { decodeRequest, failCall, replyMessage } from '../calls/responses.ts';
import type { Downgrades } from '../membership/versions/downgrades.ts';
import type { MemberContext } from './member-context.ts';
import { makeHeader } from './response-header.ts';

/** The dependencies of Maintenance.Downgrade, besides the member. */
export interface DowngradeSource {
  readonly downgrades: Downgrades;
  /** Returns the cluster version, such as `3.7.0`. */
  clusterVersion(): string | undefined;
}

const { DowngradeAction } = etcdserverpb;

/** Serves Maintenance.Downgrade. */
export async function serveDowngrade(
  call: UnaryCall,
  bytes: Uint8Array,
  member: MemberContext,
  source: DowngradeSource,
): Promise<void> {
  const request = decodeRequest(call, etcdserverpb.DowngradeRequest, bytes);
  if (request === undefined) return;
  const error = await perform(request, source.downgrades);
  const version = source.clusterVersion();
  if (error !== undefined || version === undefined) {
    failCall(call, error ?? 'ErrGRPCClusterVersionUnavailable');
    return;
  }
  const response = { header: makeHeader(member), version: version.replace(/\.0$/, '') };
  replyMessage(call, etcdserverpb.DowngradeResponse, response);
}

async function perform(
  { action, version }: etcdserverpb.DowngradeRequest,
  downgrades: Downgrades,
): Promise<ErrorSymbol | undefined> {
  switch (action) {
    case DowngradeAction.VALIDATE:
      return downgrades.validate(version);
    case DowngradeAction.ENABLE:
      return downgrades.enable(version);
    case DowngradeAction.CANCEL:
      await downgrades.cancel();
      return undefined;
    default:
      return 'UnknownDowngradeAction';
  }
}
