/** The page that shows who causes the load: the tables of `kvorum top --by`. */
import type { LoadFigures, LoadReport, LoadRow } from '@kvorum/server/internal/membership/load-report.js';
import type { ComponentChildren, JSX } from 'preact';
import { bytes, count } from './format.js';
import { keyPath, showKey } from './key.js';
import { startOf, useMe } from './me.js';
import { hashOf, keysOf } from './place.js';
import { requestJson } from './request.js';
import { usePolled } from './section.js';
import { Table } from './table.js';

const tables = {
  caller: { title: 'Busiest callers', column: 'Caller', others: 'Other callers' },
  prefix: { title: 'Busiest prefixes', column: 'Prefix', others: 'Others, and those that you may not read' },
  key: { title: 'Busiest keys', column: 'Key', others: 'Others, lists, and keys that you may not read' },
};

export function Load(): JSX.Element {
  return (
    <>
      <p class="quiet">The whole cluster, for about the last minute. All figures are estimates.</p>
      <Busiest by="caller" />
      <Busiest by="prefix" />
      <Busiest by="key" />
    </>
  );
}

function Busiest({ by }: Pick<LoadReport, 'by'>): JSX.Element {
  const [report, problem] = usePolled(() => requestJson<LoadReport>(`/cluster/load?by=${by}`));
  const { title, column, others } = tables[by];
  const isIdle = report?.rows.length === 0 && report.others.share === 0;
  return (
    <section class="panel coordination counts busiest">
      <h2>{title}</h2>
      {problem && <p class="danger">{problem}</p>}
      {report === undefined && !problem && <p class="quiet">Loading …</p>}
      {report?.notCounted.map(({ nodeId, reason }) => (
        <p key={nodeId} class="danger">
          Node {nodeId} is not counted: {reason}.
        </p>
      ))}
      {isIdle && <p class="quiet">No calls.</p>}
      {report && !isIdle && (
        <Table label={title} columns={[column, 'Share', 'Reads/s', 'Writes/s', 'Bytes/s', 'Refused/s']}>
          {report.rows.map((row, at) => (
            <Row key={at} figures={row}>
              {by === 'caller' ? <Caller row={row} /> : <Keys row={row} by={by} />}
            </Row>
          ))}
          {report.others.share > 0 && (
            <Row figures={report.others}>
              <span class="quiet">{others}</span>
            </Row>
          )}
        </Table>
      )}
    </section>
  );
}

function Row({ figures, children }: { readonly figures: LoadFigures; readonly children: ComponentChildren }) {
  const { share, readsPerS, writesPerS, bytesPerS, refusedPerS } = figures;
  const rate = (value: number) => (value >= 10 ? count(Math.round(value)) : Number(value.toPrecision(2)));
  return (
    <tr>
      <td>{children}</td>
      <td>{share < 0.01 ? '<1' : Math.round(100 * share)} %</td>
      <td>{rate(readsPerS)}</td>
      <td>{rate(writesPerS)}</td>
      <td>{bytes(bytesPerS)}</td>
      <td class={refusedPerS > 0 ? 'danger' : undefined}>{rate(refusedPerS)}</td>
    </tr>
  );
}

function Caller({ row: { user, token, address } }: { readonly row: LoadRow }): JSX.Element {
  if (user === undefined) return <span>{address}</span>;
  return (
    <>
      <bdi>{user}</bdi>{' '}
      <span class="quiet">
        {token && `(token ${token}) `}at {address}
      </span>
    </>
  );
}

function Keys({ row, by }: { readonly row: LoadRow } & Pick<LoadReport, 'by'>): JSX.Element {
  const { keyspace = 'default', prefix, prefixBase64 } = row;
  const start = startOf(useMe(), keyspace) ?? keysOf(keyspace);
  const isKey = (prefix ?? prefixBase64) === undefined;
  return (
    <>
      {isKey && <a href={hashOf({ ...start, selected: keyPath(row) })}>{showKey(row)}</a>}
      {prefix !== undefined && (
        <a href={hashOf({ ...keysOf(keyspace), prefix })}>{showKey({ key: prefix }) || '(no prefix)'}</a>
      )}
      {prefixBase64 !== undefined && showKey({ keyBase64: prefixBase64 })}
      {by === 'key' && !isKey && '…'} <span class="quiet">in {keyspace}</span>
    </>
  );
}
