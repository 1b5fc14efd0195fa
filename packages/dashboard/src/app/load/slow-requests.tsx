import type { LoadMember } from '@quorate/api';
import { formatBytes, formatMilliseconds } from '../shell/format.ts';
import { Line } from '../shell/text.tsx';

const shownMax = 10;
const titles = ['Took', 'Ended at', 'Client', 'Method', 'Prefix', 'Request / response', 'Member'] as const;

/** Lists the slowest requests that the members have received in the last ten minutes. */
export function SlowRequests({ members }: { readonly members: readonly LoadMember[] }) {
  const requests = members
    .flatMap((one) =>
      one.state === 'reporting' ? one.load.slowest.map((slow) => ({ ...slow, member: one.name })) : [],
    )
    .sort((a, b) => b.tookMs - a.tookMs)
    .slice(0, shownMax);
  if (requests.length === 0) return <p class="message quiet">None in the last ten minutes.</p>;
  return (
    <table>
      <thead>
        <tr>
          {titles.map((title) => (
            <th key={title} scope="col">
              {title}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {requests.map(
          ({ tookMs, timeMs, client, method, status, prefix, requestBytes, responseBytes, member }, index) => {
            const cells = {
              Took: formatMilliseconds(tookMs),
              'Ended at': new Date(timeMs).toLocaleTimeString('en-GB'),
              Client: <Line text={client} />,
              Method: status === 'OK' ? method : `${method} (${status})`,
              Prefix: <Line text={prefix || '–'} />,
              'Request / response': `${formatBytes(requestBytes)} / ${formatBytes(responseBytes)}`,
              Member: <Line text={member} />,
            };
            return (
              <tr key={index}>
                {titles.map((title) => (
                  <td key={title} data-label={title}>
                    {cells[title]}
                  </td>
                ))}
              </tr>
            );
          },
        )}
      </tbody>
    </table>
  );
}
