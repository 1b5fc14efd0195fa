import { etcdserverpb, instanceStatus, services } from '@quorate/api';
import { humanBytes } from '@quorate/base';
import type { Client } from '@quorate/client';
import type { EndpointFacts } from '@quorate/doctor';
import { endpointAddress, formatDuration, printable } from '@quorate/text-formats';
import { ExitError, exitCodes, type Invocation, SilentExit } from '../../command-line/command.ts';
import { Progress } from '../../command-line/progress.ts';
import { readIdentity, separateClusters, twoHistories } from '../../separate-clusters.ts';
import { describeFailure } from '../call-failure.ts';
import {
  type Answer,
  type EndpointHealth,
  hashRendering,
  healthRendering,
  statusRendering,
} from '../output/endpoints.ts';
import { leaderOf, type Membership, programsLine, verdict } from '../output/verdict.ts';
import { type Session, withSession } from '../session.ts';

const { HashKV, Alarm } = services.Maintenance.methods;
const { Range } = services.KV.methods;
const { MemberList } = services.Cluster.methods;
const { AlarmType } = etcdserverpb;
const sizeTimeoutMs = 1_000;

/** The endpoints to ask: those of the flags, or with `--cluster` the client URLs of all members. */
export async function chosenEndpoints(session: Session): Promise<readonly string[]> {
  if (!session.flags.isOn('cluster')) return session.endpoints;
  const describe = (problem: string) => `failed to fetch endpoints from etcd cluster member list: ${problem}`;
  const { members } = await session.call(MemberList, { linearizable: true }, { describe });
  return members.flatMap(({ clientUrls }) => clientUrls);
}

/** The time since `startMs`, as Go prints it. */
export const elapsed = (startMs: number): string =>
  formatDuration(Math.round((performance.now() - startMs) * 1e6) / 1e6);

/** Runs a call that reads a whole database. A person sees the size and the time, and afterwards the rate. */
export async function withDatabaseProgress<Result>(
  session: Session,
  client: Client,
  call: () => Promise<Result>,
): Promise<Result> {
  const { stderr } = session.program;
  if (stderr.isTTY !== true || session.flags.isSet('write-out')) return call();
  const status = await client.maintenance.status({ timeoutMs: sizeTimeoutMs }).catch(() => undefined);
  if (status === undefined) return call();
  const title = `${printable(client.endpoints.join(','))}, ${humanBytes(status.databaseBytesInUse)}`;
  const startMs = performance.now();
  const result = await new Progress(stderr, title).during(call());
  const rate = (status.databaseBytesInUse * 1000) / (performance.now() - startMs);
  stderr.write(`${title}: ${humanBytes(Math.round(rate))}/s\n`);
  return result;
}

export async function health(invocation: Invocation): Promise<void> {
  await withSession(invocation, async (session) => {
    const endpoints = await chosenEndpoints(session);
    const list: EndpointHealth[] = [];
    // The endpoints are listed in the order in which they have answered.
    await Promise.all(endpoints.map(async (endpoint) => void list.push(await checkHealth(session, endpoint))));
    session.print(healthRendering(list, (line) => invocation.program.stderr.write(line)));
    const failed = list.flatMap(({ endpoint, isHealthy }) => (isHealthy ? [] : endpoint));
    const identities = await readIdentities(session, endpoints, failed);
    const conflict = twoHistories(identities);
    if (conflict !== undefined) throw new ExitError(exitCodes.failure, `unhealthy cluster: ${conflict}`);
    const warning = separateClusters(identities);
    if (warning !== undefined) invocation.program.stderr.write(`Warning: ${warning}\n`);
    if (list.some(({ error }) => error !== '')) throw new ExitError(exitCodes.failure, 'unhealthy cluster');
  });
}

/** Includes the endpoints of the flags, because `--cluster` lists only the members of one of their clusters. */
async function readIdentities(
  session: Session,
  asked: readonly string[],
  failed: readonly string[],
): Promise<EndpointFacts[]> {
  const endpoints = new Map([...asked, ...session.endpoints].map((endpoint) => [endpointAddress(endpoint), endpoint]));
  for (const endpoint of failed) endpoints.delete(endpointAddress(endpoint));
  if (endpoints.size < 2) return [];
  const identities = [...endpoints.values()].map((endpoint) =>
    readIdentity(endpoint, session.connect([endpoint]), session.probeTimeoutMs),
  );
  return Promise.all(identities);
}

async function checkHealth(session: Session, endpoint: string): Promise<EndpointHealth> {
  const client = session.connect([endpoint]);
  const startMs = performance.now();
  let error = '';
  try {
    await session.tryCall(client, Range, Range.request.create({ key: Buffer.from('health') }));
  } catch (problem) {
    // The answer went through the log, whatever it is.
    if ((problem as { symbol?: string }).symbol !== 'ErrGRPCPermissionDenied') error = describeFailure(problem).text;
  }
  const took = elapsed(startMs);
  if (error === '') error = await activeAlarms(session, client);
  return { endpoint, isHealthy: error === '', took, error };
}

async function activeAlarms(session: Session, client: Client): Promise<string> {
  try {
    const { alarms } = await session.tryCall(client, Alarm, Alarm.request.create());
    if (alarms.length === 0) return '';
    return `Active Alarm(s): ${alarms.map(({ alarm }) => `${alarmName(alarm)} `).join('')}`;
  } catch {
    return 'Unable to fetch the alarm list';
  }
}

const alarmName = (alarm: number): string =>
  Object.entries(AlarmType).find(([, number]) => number === alarm && number !== AlarmType.NONE)?.[0] ?? 'UNKNOWN';

/** Asks one endpoint after the other, and reports those that fail. */
async function askAll<Response>(
  session: Session,
  what: string,
  ask: (client: Client) => Promise<Response>,
): Promise<{ readonly answers: Answer<Response>[]; readonly failed: string[]; readonly error: unknown }> {
  const answers: Answer<Response>[] = [];
  const failed: string[] = [];
  let error: unknown;
  for (const endpoint of await chosenEndpoints(session)) {
    try {
      answers.push({ endpoint, response: await ask(session.connect([endpoint])) });
    } catch (problem) {
      error = problem;
      failed.push(endpoint);
      const { text } = describeFailure(problem);
      session.program.stderr.write(`Failed to get the ${what} of endpoint ${endpoint} (${text})\n`);
    }
  }
  return { answers, failed, error };
}

/** Asks one of the endpoints about the other members. It connects to no address that the user has not chosen. */
async function readMembership(
  session: Session,
  answers: readonly Answer<etcdserverpb.StatusResponse>[],
): Promise<Membership | undefined> {
  const observer = leaderOf(answers) ?? answers.find(({ response }) => response.leader !== 0n) ?? answers[0];
  if (observer === undefined) return undefined;
  const client = session.connect([observer.endpoint]);
  const list = await session
    .tryCall(client, MemberList, { linearizable: false }, { isExpected: () => true })
    .catch(() => undefined);
  if (list === undefined) return undefined;
  const { members } = list;
  if (members.every(({ id }) => answers.some(({ response }) => response.header?.memberId === id))) return { members };
  // Other commands start faster without the modules for HTTP.
  const { connectedMembers } = await import('../metrics.ts');
  return {
    members,
    ...(await connectedMembers(observer.endpoint, session.settings.options.tls, Math.ceil(session.timeoutMs))),
  };
}

export async function status(invocation: Invocation): Promise<void> {
  await withSession(invocation, async (session) => {
    const { answers, failed, error } = await askAll(session, 'status', (client) =>
      session.tryCall(client, instanceStatus, {}),
    );
    session.print(statusRendering(answers, session.isHex));
    const { stdout } = session.program;
    if (stdout.isTTY === true && !session.flags.isSet('write-out')) {
      const asked = answers.map(({ endpoint }) => endpoint);
      const identities = await readIdentities(session, asked, failed);
      const warning = twoHistories(identities) ?? separateClusters(identities);
      const lines =
        warning === undefined ? verdict(answers, failed, await readMembership(session, answers)) : [warning];
      stdout.write(`\n${[...(answers.length > 0 ? [programsLine(answers)] : []), ...lines].join('\n')}\n`);
    }
    if (error !== undefined) throw new SilentExit(exitCodes.failure);
  });
}

export async function hashkv(invocation: Invocation): Promise<void> {
  const request = HashKV.request.create({ revision: invocation.flags.integer('rev') });
  await withSession(invocation, async (session) => {
    const { answers, error } = await askAll(session, 'hash', (client) =>
      withDatabaseProgress(session, client, () => session.tryCall(client, HashKV, request)),
    );
    session.print(hashRendering(answers, session.isHex));
    if (error !== undefined) throw session.failure(error);
  });
}
