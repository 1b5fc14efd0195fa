import { type etcdserverpb, services } from '@quorate/api';
import { advice, quorumOf } from '@quorate/base';
import { type Client, callPolicies } from '@quorate/client';
import { connectedIds } from '@quorate/doctor';
import { listed } from '@quorate/text-formats';
import { describeFailure } from './call-failure.ts';
import type { ConnectionSettings } from './connection-settings.ts';
import { readMetrics } from './metrics.ts';

const { Status } = services.Maintenance.methods;
const { MemberList } = services.Cluster.methods;

/** The parts of a session that the questions need. */
interface Session {
  readonly settings: ConnectionSettings;
  readonly probeTimeoutMs: number;
  connect(endpoints: readonly string[]): Client;
}

type EndpointState =
  | { readonly kind: 'serves' | 'silent' | 'refuses' }
  | { readonly kind: 'fails'; readonly advice: string }
  | { readonly kind: 'no-quorum'; readonly advice: string };

/**
 * Asks the endpoints for their own state, which needs no quorum. It connects to no address that the user has not
 * chosen.
 * @returns why the cluster does not respond and what to do; undefined if an endpoint has a leader and a quorum
 */
export async function whyNoResponse(session: Session): Promise<string | undefined> {
  const { endpoints } = session.settings;
  const states = await Promise.all(endpoints.map((endpoint) => stateOf(session, endpoint)));
  if (states.some(({ kind }) => kind === 'serves')) return undefined;
  const withoutQuorum = states.find((state) => state.kind === 'no-quorum');
  if (withoutQuorum !== undefined) return withoutQuorum.advice;
  const silent = endpoints.filter((_, position) => states[position]?.kind === 'silent');
  if (silent.length > 0) {
    return `No response came from ${listed(silent)}. A starting member waits for a quorum before it serves clients. Start the other members, and check --endpoints.`;
  }
  const failed = states.find((state) => state.kind === 'fails');
  return failed?.advice ?? `Nothing listens at ${listed(endpoints, 'or')}. ${advice['connection/all-refused']}`;
}

async function stateOf(session: Session, endpoint: string): Promise<EndpointState> {
  const client = session.connect([endpoint]);
  const { probeTimeoutMs } = session;
  const options = { timeoutMs: probeTimeoutMs, policy: callPolicies.localRead };
  // A login needs a quorum. The metrics need no login, but a member may serve them on another port.
  const [status, list, metrics] = await Promise.all([
    client.call(Status, {}, options).catch(describeFailure),
    client.call(MemberList, { linearizable: false }, options).catch(() => undefined),
    readMetrics(endpoint, session.settings.options.tls, probeTimeoutMs).catch(() => ''),
  ]);
  const missing = missingQuorum(list?.members ?? [], connectedIds(metrics));
  if (missing !== undefined) return { kind: 'no-quorum', advice: missing };
  if ('leader' in status ? status.leader === 0n : /^etcd_server_has_leader 0$/m.test(metrics)) {
    const advice = `${endpoint} has no leader. The cluster needs a quorum, which is a majority of its members. Start the stopped members, or run "doctor".`;
    return { kind: 'no-quorum', advice };
  }
  if ('leader' in status || !status.isTimeout) return { kind: 'serves' };
  if (status.outage?.endpoints[0]?.kind === 'connection/refused') return { kind: 'refuses' };
  if (status.hint !== undefined) return { kind: 'fails', advice: status.hint };
  return { kind: metrics === '' ? 'silent' : 'serves' };
}

/** @param connected the ids of a member and of the peers that it is connected to; empty if they are unknown */
function missingQuorum(members: readonly etcdserverpb.Member[], connected: readonly bigint[]): string | undefined {
  const voters = members.filter(({ isLearner }) => !isLearner);
  const absent = voters.filter(({ id }) => !connected.includes(id));
  const needed = quorumOf(voters.length);
  if (connected.length === 0 || absent.length === 0 || voters.length - absent.length >= needed) return undefined;
  const names = listed(absent.map(({ id, name }) => name || id.toString(16)).sort());
  return `The cluster has no quorum: it needs ${needed} of its ${voters.length} voting members, but ${names} cannot be reached. Start the stopped members, or run "doctor".`;
}
