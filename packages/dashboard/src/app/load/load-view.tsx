import {
  GrpcStatus,
  type LoadOrder,
  type LoadResponse,
  type LoadRow,
  type LoadTables,
  prefixTree,
  sortLoad,
} from '@quorate/api';
import { isFailure } from '@quorate/doctor';
import { useState } from 'preact/hooks';
import { fromText } from '../../gateway/bytes.ts';
import { isFailure as failsWith, GatewayError } from '../../gateway/errors.ts';
import { counts } from '../monitor/reported-members.ts';
import { formatRoute } from '../session/router.ts';
import { useDashboard } from '../shell/context.ts';
import { Examined } from '../shell/examined.tsx';
import { SelectField } from '../shell/fields.tsx';
import { ErrorMessage } from '../shell/load.tsx';
import { Line } from '../shell/text.tsx';
import { BusiestClient } from './busiest-client.tsx';
import { MetricsPlots, TrafficPlots } from './plots.tsx';
import { RateTable } from './rate-table.tsx';
import { SlowRequests } from './slow-requests.tsx';

/** A table has this number of rows until the user asks for all. */
const shortTableRows = 10;

function Tables({ tables }: { readonly tables: LoadTables }) {
  const [order, setOrder] = useState<LoadOrder>('share');
  const [isWhole, setWhole] = useState(false);
  const { total, clients, prefixes, methods } = tables;
  const common = { total, order, onOrder: setOrder };
  const busiest = <Row extends LoadRow>(rows: readonly Row[]) =>
    sortLoad(rows, total, order).slice(0, isWhole ? undefined : shortTableRows);
  const section = (title: string, rows: readonly LoadRow[]) => (
    <div class="toolbar">
      <h2 class="grow">{title}</h2>
      {rows.length > shortTableRows && (
        <button type="button" class="link" onClick={() => setWhole(!isWhole)}>
          {isWhole ? 'Show fewer' : `Show all ${rows.length}`}
        </button>
      )}
    </div>
  );
  return (
    <>
      <section aria-label="Clients">
        {section('Clients', clients)}
        <RateTable {...common} noun="Client" rows={busiest(clients)}>
          {({ name, address, agent }) => (
            <>
              <Line text={name} />{' '}
              <span class="quiet remark" title={agent}>
                <Line text={[name.startsWith(address) ? '' : address, agent.split(' ')[0]].join(' ').trim()} />
              </span>
            </>
          )}
        </RateTable>
      </section>
      <section aria-label="Prefixes">
        {section('Prefixes', prefixes)}
        <RateTable {...common} noun="Prefix, with all keys below it" rows={prefixTree(busiest(prefixes))}>
          {({ name }) =>
            name.endsWith('/') ? (
              <a href={formatRoute('keys', { prefix: fromText(name) })}>
                <Line text={name} />
              </a>
            ) : (
              <Line text={name} />
            )
          }
        </RateTable>
      </section>
      <section aria-label="Methods">
        {section('Methods', methods)}
        <RateTable {...common} noun="Method" rows={busiest(methods)}>
          {({ name }) => <Line text={name} />}
        </RateTable>
      </section>
    </>
  );
}

function Load({ load: latest }: { readonly load: LoadResponse }) {
  const { router } = useDashboard();
  const [paused, setPaused] = useState<LoadResponse>();
  const load = paused ?? latest;
  const reporting = load.members.filter((member) => member.state === 'reporting');
  const chosen = reporting.find(({ id }) => id === router.route.value.parameters.member);
  const tables = chosen?.load ?? load;
  const silent = load.members.filter((member) => !counts(member));
  const names = reporting.map(({ id, name }) => [id, name] as const).sort(([, a], [, b]) => a.localeCompare(b));
  return (
    <>
      <div class="toolbar load-controls">
        <p class="message busiest">
          <BusiestClient tables={tables} />
        </p>
        <SelectField
          label="Received by"
          value={chosen?.id ?? ''}
          onChange={(member) => router.change({ member })}
          options={[['', 'all members'], ...names]}
        />
        <button
          type="button"
          aria-pressed={paused !== undefined}
          onClick={() => setPaused(paused ? undefined : latest)}
        >
          {paused ? 'Continue' : 'Pause the tables'}
        </button>
      </div>
      {silent.length > 0 && (
        <p class="message warning">
          The figures lack the requests to{' '}
          {silent
            .map(
              ({ id, name, state }) =>
                `${name || id} (${state === 'unreachable' ? 'no response' : 'it does not count them'})`,
            )
            .join(', ')}
          .
        </p>
      )}
      <TrafficPlots memberId={chosen?.id} />
      <Tables tables={tables} />
      <section aria-labelledby="slow-title">
        <h2 id="slow-title">Slowest requests of the last ten minutes</h2>
        <SlowRequests members={chosen ? [chosen] : load.members} />
      </section>
      <p class="quiet">
        The tables cover the last ten seconds. The largest share is the largest part that a row has of the requests, the
        time, or the bytes read or written. An event loop of 100 % keeps one member busy.
      </p>
    </>
  );
}

function Reason({ error }: { readonly error: unknown }) {
  const missingCodes: readonly number[] = [GrpcStatus.NotFound, GrpcStatus.Unimplemented];
  if (failsWith(error, 'login')) return null;
  if (failsWith(error, 'permission'))
    return <p class="message warning">Only a user with the role root sees the load by client and by prefix.</p>;
  if (error instanceof GatewayError && missingCodes.includes(error.code))
    return (
      <p class="message warning">
        These members do not count their load by client and by prefix. etcd has no such counts.
      </p>
    );
  return (
    <ErrorMessage error={error instanceof DOMException ? new Error('The report of the load takes too long.') : error} />
  );
}

/** Shows who causes the load, on which keys, and which requests were slow. */
export function LoadView() {
  return (
    <div class="page">
      <h1>Load</h1>
      <Examined>
        {({ load }) =>
          load !== undefined && !isFailure(load) && load.members.some(counts) ? (
            <Load load={load} />
          ) : (
            <>
              {load !== undefined &&
                (isFailure(load) ? (
                  <Reason error={load.error} />
                ) : (
                  <p class="message warning">
                    The members run with <code>--count-load=false</code>, so they do not count their load.
                  </p>
                ))}
              <MetricsPlots />
            </>
          )
        }
      </Examined>
    </div>
  );
}
