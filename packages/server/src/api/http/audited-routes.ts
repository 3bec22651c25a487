/** What the audit log says about an HTTP request that has no line from an operation on keys. */
import type { Audit } from '../../service/audit/audit.js';
import type { AuditRow, RequestLevel } from '../../service/audit/audited-request.js';
import type { Exchange } from './exchange.js';
import type { Route } from './route.js';

const rows = new Map<Route, AuditRow>();

export function beginAudit(exchange: Exchange, route: Route, audit: Audit): void {
  if (!audit.isOn && route.audit !== 'always') return;
  const row = typeof route.audit === 'function' ? route.audit(exchange) : auditRowOf(route);
  const audited = row && audit.begin(row, exchange.connection);
  if (audited === undefined) return;
  exchange.audited = audited;
  audited.keyspace = route.path.startsWith('/keyspaces/') ? exchange.pathPart : exchange.keyspace;
  const isForKeys = route.access === 'read' || route.access === 'write';
  if (isForKeys && route.secretPart === undefined && !audit.isNarrowed) audited.path = exchange.path;
  if (!audited.isAdmin || route.secretPart === 'query') return;
  const names = Object.keys(route.parameters).filter((name) => route.secretParameters?.includes(name) !== true);
  audited.note(Object.fromEntries(new URLSearchParams(exchange.query)), names);
}

export function auditRowOf(route: Route): AuditRow {
  const known = rows.get(route);
  if (known !== undefined) return known;
  const { methods, path, selector, group, access } = route;
  const operation = `${methods[0]} ${path}${selector === undefined ? '' : `?${selector}`}`;
  const isAboutRights = group === 'auth';
  const row = { operation, level: levelOf(route), api: 'http', isAboutRights, isSignIn: access === 'open' } as const;
  rows.set(route, row);
  return row;
}

function levelOf({ audit, methods, group, access }: Route): RequestLevel {
  if (typeof audit === 'string') return audit;
  if (group === 'ops') return 'never';
  if (access === 'backup') return 'admin';
  if (access === 'write') return 'writes';
  if (access === 'read' || methods.includes('GET')) return 'all';
  return group === 'lease' && access === 'user' ? 'writes' : 'admin';
}
