import { repeat } from '@quorate/base';
import { useEffect, useState } from 'preact/hooks';
import { pageClock } from '../../gateway/page-clock.ts';
import { useDashboard } from '../shell/context.ts';
import { formatId, formatSeconds } from '../shell/format.ts';
import { useLoad } from '../shell/load.tsx';

const refreshMs = 5_000;

/** Shows a lease with its remaining time, which counts down and follows renewals. */
export function LeaseInfo({ id }: { readonly id: string }) {
  const { gateway } = useDashboard();
  const { state } = useLoad(
    async (signal) => {
      const { TTL = '0' } = await gateway.call('lease/timetolive', { ID: id }, { signal });
      return { seconds: Number(TTL), readMs: Date.now() };
    },
    [id],
    refreshMs,
  );
  const [now, setNow] = useState(Date.now);
  useEffect(() => {
    const timer = repeat(pageClock, 1_000, () => setNow(Date.now()));
    return () => timer.cancel();
  }, []);
  let remaining = '';
  if (state.status === 'ready') {
    const { seconds, readMs } = state.value;
    const left = seconds - Math.max(0, now - readMs) / 1_000;
    remaining = seconds < 0 ? ', expired' : `, expires in ${formatSeconds(left)}`;
  }
  return (
    <span>
      <span class="mono">{formatId(id)}</span>
      {remaining}
    </span>
  );
}
