import type { LoadMember, SlowRequest } from '@quorate/api';
import { formatBytes, formatMilliseconds } from '../shell/format.ts';
import { type Column, Table } from '../shell/table.tsx';
import { Line } from '../shell/text.tsx';

const shownMax = 10;
const columns: readonly Column<SlowRequest & { readonly member: string }>[] = [
  { title: 'Took', cell: ({ tookMs }) => formatMilliseconds(tookMs) },
  { title: 'Ended at', cell: ({ timeMs }) => new Date(timeMs).toLocaleTimeString('en-GB') },
  { title: 'Client', cell: ({ client }) => <Line text={client} /> },
  { title: 'Method', cell: ({ method, status }) => (status === 'OK' ? method : `${method} (${status})`) },
  { title: 'Prefix', cell: ({ prefix }) => <Line text={prefix || '–'} /> },
  {
    title: 'Request / response',
    cell: (one) => `${formatBytes(one.requestBytes)} / ${formatBytes(one.responseBytes)}`,
  },
  { title: 'Member', cell: ({ member }) => <Line text={member} /> },
];

/** Lists the slowest requests that the members have received in the last ten minutes. */
export function SlowRequests({ members }: { readonly members: readonly LoadMember[] }) {
  const requests = members
    .flatMap((one) =>
      one.state === 'reporting' ? one.load.slowest.map((slow) => ({ ...slow, member: one.name })) : [],
    )
    .sort((a, b) => b.tookMs - a.tookMs)
    .slice(0, shownMax);
  if (requests.length === 0) return <p class="message quiet">None in the last ten minutes.</p>;
  return <Table columns={columns} rows={requests} keyOf={(_, index) => index} />;
}
