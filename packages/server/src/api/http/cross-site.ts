/**
 * Protects nodes from pages of other sites. Nodes are often reached on `localhost`, where any page in a browser could
 * use them: by a cross-site request, which browsers mark, or through a host name that points to this machine (DNS
 * rebinding), which the `Host` header shows.
 */
import type { ResolvedNodeOptions } from '../../options/node-options.js';
import type { HttpRequest } from './exchange.js';
import { invalidWith } from './invalid.js';

type Head = Pick<HttpRequest, 'method' | 'headers'>;

/**
 * For writes: throws on a cross-site request from a browser. Reads need no check, because the other site cannot read
 * the response.
 */
export function refuseCrossSite({ headers }: Pick<Head, 'headers'>): void {
  const site = headers['sec-fetch-site'];
  if (site === 'cross-site' || site === 'same-site')
    throw invalidWith(
      'Sec-Fetch-Site',
      'cross-site writes from a browser are refused; send the request from your server instead',
      '"Sec-Fetch-Site: same-origin", "Sec-Fetch-Site: none", or no such header',
    );
}

type OwnHosts = Pick<ResolvedNodeOptions, 'clientAddress' | 'advertiseClientAddress' | 'opsAddress' | 'browserHosts'>;

/** The host names of a node, in lower case. */
export interface HostNames {
  /** The host names in the node's addresses. */
  readonly own: readonly string[];
  /** The option `browserHosts`. */
  readonly trusted: readonly string[];
}

export function hostNamesOf(options: OwnHosts): HostNames {
  const { clientAddress, advertiseClientAddress, opsAddress, browserHosts } = options;
  const addresses = [clientAddress, advertiseClientAddress, opsAddress];
  return {
    own: addresses.flatMap((address) => address?.host.toLowerCase() ?? []),
    trusted: browserHosts.map((name) => name.toLowerCase()),
  };
}

/**
 * Throws if a browser uses a host name that may not be this node's, or posts from a page of another site. Reads are
 * checked only if `browserHosts` is set or rights are on, because pages may read through a proxy whose name the node
 * does not know.
 */
export function refuseForeignHost(
  { method, headers }: Head,
  isWrite: boolean,
  names: HostNames,
  areRightsOn = false,
): void {
  const { trusted } = names;
  if ((!isWrite && !areRightsOn && trusted.length === 0) || !isBrowser(headers)) return;
  const { host = '', origin } = headers;
  const name = hostOf(host);
  if (!isOwn(name, names)) {
    const shown = JSON.stringify(name.slice(0, 253));
    const message = `browsers are not allowed to ${isWrite ? 'change' : 'read'} anything through the host name ${shown}; if the name is yours, add it to the option browserHosts`;
    const allowed = 'an IP address, localhost, the host of advertiseClientAddress, and names in browserHosts';
    throw invalidWith('Host', message, allowed);
  }
  // Over plain HTTP, browsers send Sec-Fetch-Site only to localhost, so Origin is checked. Writes other than POST need
  // a CORS preflight, which nodes never allow.
  if (method !== 'POST' || origin === undefined || headers['sec-fetch-site'] !== undefined) return;
  const from = origin.replace(/^https?:\/\//, '').toLowerCase();
  if (from === host.toLowerCase() || trusted.includes(hostOf(from))) return;
  throw invalidWith(
    'Origin',
    `cross-site writes from a browser are refused (Origin: ${origin.slice(0, 253)}); to allow a site of yours, add its host name to the option browserHosts`,
    'an Origin with the address in the header Host, or with a name in the option browserHosts',
  );
}

/** Whether the request may be from a page of another site that reads the answer. */
export function isForeignPage({ headers }: Pick<Head, 'headers'>, names: HostNames): boolean {
  return isBrowser(headers) && !isOwn(hostOf(headers.host ?? ''), names);
}

function isOwn(name: string, { own, trusted }: HostNames): boolean {
  return isAddress(name) || /(^|\.)localhost$/.test(name) || own.includes(name) || trusted.includes(name);
}

/** PowerShell sends a browser's User-Agent, but does not run web pages. */
export function isBrowser(headers: Head['headers']): boolean {
  const program = headers['user-agent'] ?? '';
  const isPage = program.startsWith('Mozilla/') && !program.includes('PowerShell/');
  return headers.origin !== undefined || headers['sec-fetch-site'] !== undefined || isPage;
}

/** A host name cannot look like this. */
function isAddress(host: string): boolean {
  return /^[0-9.]+$/.test(host) || host.includes(':');
}

/** Without port and brackets. */
function hostOf(header: string): string {
  return header
    .replace(/:[0-9]*$/, '')
    .replace(/^\[(.*)\]$/, '$1')
    .toLowerCase();
}
