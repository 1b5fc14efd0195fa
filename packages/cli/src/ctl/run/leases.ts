import { apiError, services } from '@quorate/api';
import { sleep, timeoutSignal } from '@quorate/base/node';
import { parseDurationMs } from '@quorate/text-formats';
import { badArguments, leaseId, onlyArgument, parseInteger } from '../../command-line/arguments.ts';
import { exitCodes, type Invocation } from '../../command-line/command.ts';
import { hexId } from '../../command-line/go-text.ts';
import {
  grantRendering,
  leasesRendering,
  renewalRendering,
  revokeRendering,
  timeToLiveRendering,
} from '../output/leases.ts';
import { type Session, withSession } from '../session.ts';

const { LeaseGrant, LeaseRevoke, LeaseKeepAlive, LeaseTimeToLive, LeaseLeases } = services.Lease.methods;

/** etcdctl ends these commands with another code. */
const asBadConnection = { exitCode: exitCodes.badConnection };

export async function grant(invocation: Invocation): Promise<void> {
  const text = onlyArgument(invocation, 'lease grant command needs TTL argument');
  const ttl = parseInteger(text, 10, 'int');
  if (typeof ttl === 'string') {
    const seconds = Math.ceil((parseDurationMs(text) ?? 60_000) / 1000);
    throw badArguments(`bad TTL (${ttl})`, {
      problem: `${JSON.stringify(text)} is not a whole number of seconds`,
      advice: `Write the TTL without a unit: lease grant ${seconds}`,
    });
  }
  await withSession(invocation, async (session) => {
    const describe = (problem: string) => `failed to grant lease (${problem})`;
    const response = await session.call(LeaseGrant, LeaseGrant.request.create({ ttl: Number(ttl) }), { describe });
    session.print(grantRendering(response, session.isHex));
  });
}

export async function revoke(invocation: Invocation): Promise<void> {
  const id = leaseId(onlyArgument(invocation, 'lease revoke command needs 1 argument'));
  await withSession(invocation, async (session) => {
    const describe = (problem: string) => `failed to revoke lease (${problem})`;
    const response = await session.call(LeaseRevoke, { id }, { describe });
    session.print(revokeRendering(id, response, session.isHex));
  });
}

export async function timeToLive(invocation: Invocation): Promise<void> {
  const id = leaseId(onlyArgument(invocation, 'lease timetolive command needs lease ID as argument'));
  const hasKeys = invocation.flags.isOn('keys');
  await withSession(invocation, async (session) => {
    const response = await session.call(
      LeaseTimeToLive,
      { id, keys: hasKeys },
      { ...session.patient, ...asBadConnection },
    );
    session.print(timeToLiveRendering(response, { isHex: session.isHex, hasKeys }));
  });
}

export async function list(invocation: Invocation): Promise<void> {
  await withSession(invocation, async (session) => {
    const response = await session.call(LeaseLeases, {}, { ...session.patient, ...asBadConnection });
    session.print(leasesRendering(response, session.isHex));
  });
}

const retryMs = 500;

/** Renews a lease until it is lost, each time after a third of its seconds. */
export async function keepAlive(invocation: Invocation): Promise<void> {
  const id = leaseId(onlyArgument(invocation, 'lease keep-alive command needs lease ID as argument'));
  const isOnce = invocation.flags.isOn('once');
  await withSession(invocation, async (session) => {
    let expiresMs = 0;
    for (;;) {
      let pauseMs = retryMs;
      try {
        const ttl = await renew(session, id);
        if (ttl <= 0) break;
        expiresMs = performance.now() + ttl * 1000;
        pauseMs = (ttl * 1000) / 3;
      } catch (error) {
        // Another member may accept the next attempt in time.
        if (performance.now() + pauseMs > expiresMs) throw session.failure(error, asBadConnection);
      }
      if (isOnce) return;
      await sleep(pauseMs);
    }
    if (isOnce) throw session.failure(apiError('ErrGRPCLeaseNotFound'), asBadConnection);
    if (session.format === 'simple') invocation.program.stdout.write(`lease ${hexId(id)} expired or revoked.\n`);
  });
}

/** @returns the seconds that the lease has from now on; 0 if it is lost */
async function renew(session: Session, id: bigint): Promise<number> {
  const signal = timeoutSignal(session.timeoutMs);
  for await (const response of session.client.stream(LeaseKeepAlive, { id }, { signal, needsLeader: true })) {
    if (response.ttl > 0) session.print(renewalRendering(response, session.isHex));
    return response.ttl;
  }
  return 0;
}
