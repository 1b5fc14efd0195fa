import { type Clock, delay } from '@quorate/base';
import type { ClusterView } from '@quorate/doctor';
import {
  type Connection,
  type Connections,
  type Failure,
  isFailure,
  type ListedMember,
  type MetricsDetails,
  metricsOf,
  type Reading,
} from '@quorate/doctor';

/** A member probes one URL of each peer at this interval, and moves on to the next URL after a failure. */
const probeMs = 4_000;
/**
 * While its probes fail, a member adds the mean round trip of the successful probes to a histogram at this interval.
 */
const reportMs = 5_000;
const marginMs = 1_000;
const pollMs = 500;
/** The doctor waits for the probes of at most so many URLs of a member. */
const urlsMax = 3;

interface WatchDeps {
  readonly clock: Clock;
  readonly read: (endpoint: string) => Promise<Reading | Failure>;
}

/** The metrics of a member, with the time since the first reading of all members. */
interface Sample extends MetricsDetails {
  readonly atMs: number;
}

type Verdict = 'works' | 'fails' | 'open';

/**
 * Finds the members that do not reach a running peer at its listed URLs. It reads the metrics until each failure has
 * ended, or has lasted so long that a recent start of the peer cannot explain it.
 * @param isQuick omits the observation of members whose metrics do not show the last probe
 */
export async function watchConnections(deps: WatchDeps, view: ClusterView, isQuick: boolean): Promise<Connections> {
  const { clock, read } = deps;
  const startMs = clock.nowMs();
  const targets = view.members.filter(({ presence }) => presence === 'responds' || presence === 'connected');
  const samples = new Map<bigint, Sample[]>();
  for (const { now } of view.responders) {
    const metrics = metricsOf(now);
    if (metrics !== undefined && targets.some(({ id }) => id === now.id))
      samples.set(now.id, [{ ...metrics, atMs: 0 }]);
  }
  let open = [...samples.keys()].flatMap((from) => targets.flatMap((to) => (to.id === from ? [] : { from, to })));
  const unwatched = new Map<bigint, Failure>();
  for (const { from } of open)
    if (isQuick && !showsProbes(samples.get(from))) unwatched.set(from, { problem: '--quick is set' });
  let failing: Connection[] = [];
  for (;;) {
    open = open.filter(({ from, to }) => {
      const verdict = judge(samples.get(from) ?? [], to, isQuick);
      if (verdict === 'fails') failing.push({ from, to: to.id });
      return verdict === 'open';
    });
    if (open.length === 0) return { failing, unwatched: [...unwatched] };
    await delay(clock, pollMs);
    const atMs = clock.nowMs() - startMs;
    const involved = view.responders.filter(({ now }) => open.some(({ from, to }) => [from, to.id].includes(now.id)));
    await Promise.all(
      involved.map(async ({ endpoint, now: { id } }) => {
        const reading = await read(endpoint);
        const responds = !isFailure(reading) && reading.id === id;
        const metrics = responds ? metricsOf(reading) : undefined;
        if (metrics !== undefined) return void samples.get(id)?.push({ ...metrics, atMs });
        if (samples.has(id)) unwatched.set(id, { problem: 'the metrics could not be read again' });
        open = open.filter(({ from }) => from !== id);
        if (responds) return;
        // The member has stopped, which explains why its peers do not reach it.
        open = open.filter(({ to }) => to.id !== id);
        failing = failing.filter(({ to }) => to !== id);
      }),
    );
  }
}

const showsProbes = (samples: readonly Sample[] = []): boolean => samples.every(({ probes }) => probes !== undefined);

function judge(samples: readonly Sample[], { id, peerUrls }: ListedMember, isQuick: boolean): Verdict {
  // After this time a probe has reached a peer that had just started at the first reading.
  const settleMs = probeMs * Math.min(peerUrls.length, urlsMax) + marginMs;
  const elapsedMs = samples.at(-1)?.atMs ?? 0;
  // A member that cannot open its streams counts the peer as inactive, even while it uses the streams that the peer has
  // opened.
  const hasFailed = ({ connected, probes }: Sample) => !connected.includes(id) || probes?.failing.includes(id) === true;
  if (samples.every(hasFailed)) return elapsedMs >= settleMs ? 'fails' : 'open';
  return isQuick || showsProbes(samples) ? 'works' : judgeRoundTrips(samples, id, settleMs);
}

/**
 * Open streams outlast a change of the URLs, so only the probes notice a wrong URL. etcd shows them in its histogram of
 * round trips: the count grows without the sum as long as no probe of the current URLs has succeeded.
 */
function judgeRoundTrips(samples: readonly Sample[], id: bigint, settleMs: number): Verdict {
  const series = samples.map(({ atMs, roundTrips }) => ({ atMs, count: 0, seconds: 0, ...roundTrips.get(id) }));
  const [first, last] = [series[0], series.at(-1)];
  if (first === undefined || last === undefined || last.seconds !== first.seconds) return 'works';
  const settled = series.find(({ atMs }) => atMs >= settleMs);
  if (settled !== undefined && last.count > settled.count) return 'fails';
  const waitMs = reportMs + marginMs + (last.count === first.count ? 0 : (settled?.atMs ?? settleMs));
  return last.atMs >= waitMs ? 'works' : 'open';
}
