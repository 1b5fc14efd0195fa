import { type LoadRates, type LoadTables, othersName, shareOf, sortLoad } from '@quorate/api';
import { formatPercent } from '../shell/format.ts';
import { Line } from '../shell/text.tsx';
import { rateColumns } from './rate-columns.ts';

const nouns = {
  requests: 'the requests',
  loopMs: 'the time on the event loop',
  readBytes: 'the bytes read',
  writtenBytes: 'the bytes written',
} as const;
const rates = Object.keys(nouns) as (keyof typeof nouns)[];
const noLoad: LoadRates = { requests: 0, errors: 0, loopMs: 0, readBytes: 0, writtenBytes: 0 };

/** Names the client with the largest share of the load, and the rate in which it stands out. */
export function BusiestClient({ tables: { clients, total } }: { readonly tables: LoadTables }) {
  const client = sortLoad(clients, total, 'share').find(({ name }) => name !== othersName);
  if (client === undefined) return <>No client has sent a request in the last seconds.</>;
  const shareIn = (rate: keyof LoadRates) => shareOf({ ...noLoad, [rate]: client[rate] }, total);
  const rate = rates.reduce((best, one) => (shareIn(one) > shareIn(best) ? one : best));
  return (
    <>
      The busiest client is{' '}
      <strong>
        <Line text={client.name} />
      </strong>
      . It causes {formatPercent(client[rate] / (total[rate] || 1))} of {nouns[rate]} (
      {rateColumns[rate].format(client[rate])}).
    </>
  );
}
