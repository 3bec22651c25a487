/**
 * Creates a cluster's certificates in a folder, and the CA if there is none. Checks everything before it writes
 * anything.
 */
import { X509Certificate } from 'node:crypto';
import { CommandError } from '../command-error.js';
import { keepAuthority, pathsOf, readAuthority, readHosts, refuseExisting, writePair } from './folder.js';
import type { CertifiedKey, Validity } from './issue.js';
import { AUTHORITY_NAME, certificateHosts, clusterOf, type NodeNames, nodeNames } from './names.js';

/** In days. */
export const AUTHORITY_DAYS_DEFAULT = 3650;
export const CERTIFICATE_DAYS_DEFAULT = 730;

/** Clocks differ, so certificates are valid from one hour ago. */
const BACKDATE_MS = 3_600_000;
const DAY_MS = 86_400_000;

export interface Order {
  readonly folder: string;
  readonly clusterName: string;
  /** If not, a renewed certificate stays one of its cluster. */
  readonly isClusterGiven: boolean;
  readonly nodes: readonly NodeNames[];
  /** Common names. */
  readonly clients: readonly string[];
  /** How long the certificates are valid. The CA lives longer. */
  readonly days: number;
  /** Replaces files of nodes and clients, never those of the CA. */
  readonly isForced: boolean;
}

/** A created certificate. */
export interface Made {
  readonly kind: 'authority' | 'node' | 'client';
  readonly name: string;
  readonly certificate: string;
  readonly key: string;
  /** For a node: its addresses. */
  readonly hosts: readonly string[];
  readonly until: Date;
  /** For a CA that replaces another: where the files of that one are now. */
  readonly kept?: readonly string[];
}

/** Creates a CA. Replaces an existing one only if forced, because all its certificates then have to be replaced. */
export async function makeAuthority(order: Pick<Order, 'folder' | 'clusterName' | 'days' | 'isForced'>): Promise<Made> {
  const { folder, clusterName, days, isForced } = order;
  if (!isForced) await refuseExisting(folder, [AUTHORITY_NAME]);
  const kept = await keepAuthority(folder);
  const { made } = await newAuthority(folder, clusterName, days);
  return kept.length === 0 ? made : { ...made, kept };
}

/** Creates all certificates, and the CA if the folder has none. Returns them in order. */
export async function makeCertificates(order: Order): Promise<readonly Made[]> {
  const { folder, clusterName, nodes, clients, days, isForced } = order;
  const names = [...nodes.map(({ name }) => name), ...clients];
  refuseTwice(names);
  const known = await readAuthority(folder);
  if (!isForced) await refuseExisting(folder, names);
  const named = await Promise.all(nodes.map(async (node) => ({ ...node, hosts: await hostsOf(node, order) })));
  const issue = await import('./issue.js');
  const made: Made[] = [];
  let authority = known;
  if (authority === undefined) {
    const fresh = await newAuthority(folder, clusterName, Math.max(days, AUTHORITY_DAYS_DEFAULT));
    made.push(fresh.made);
    authority = fresh.authority;
  }
  const validity = within(authority, days, folder);
  for (const { name, hosts } of named) {
    const pair = await issue.createNodeCertificate(authority, { commonName: name, hosts, ...validity });
    await writePair(folder, name, pair);
    made.push({ kind: 'node', name, ...pathsOf(folder, name), hosts, until: validity.until });
  }
  for (const name of clients) {
    await writePair(folder, name, await issue.createClientCertificate(authority, { commonName: name, ...validity }));
    made.push({ kind: 'client', name, ...pathsOf(folder, name), hosts: [], until: validity.until });
  }
  return made;
}

/** Without hosts, a certificate that is renewed keeps its names. */
async function hostsOf({ name, hosts }: NodeNames, order: Order): Promise<readonly string[]> {
  if (hosts.length > 0) return certificateHosts(order.clusterName, hosts);
  const old = await readHosts(order.folder, name);
  if (old.length === 0) return certificateHosts(order.clusterName, nodeNames(name, [name]).hosts);
  const oldCluster = order.isClusterGiven ? undefined : old.map(clusterOf).find(Boolean);
  const kept = old.filter((host) => !order.isClusterGiven || clusterOf(host) === undefined);
  return certificateHosts(oldCluster ?? order.clusterName, kept);
}

async function newAuthority(
  folder: string,
  clusterName: string,
  days: number,
): Promise<{ readonly authority: CertifiedKey; readonly made: Made }> {
  const { createAuthority } = await import('./issue.js');
  const validity = fromNow(days);
  const authority = await createAuthority(clusterName, validity);
  await writePair(folder, AUTHORITY_NAME, authority);
  const paths = pathsOf(folder, AUTHORITY_NAME);
  return {
    authority,
    made: { kind: 'authority', name: AUTHORITY_NAME, ...paths, hosts: [], until: validity.until },
  };
}

/** A certificate never outlives its CA. */
function within(authority: CertifiedKey, days: number, folder: string): Validity {
  const { from, until } = fromNow(days);
  const end = new Date(new X509Certificate(authority.certificate).validTo);
  if (end.getTime() <= Date.now()) {
    throw new CommandError('failed', `the CA in ${folder} expired on ${end.toISOString()}`, {
      code: 'AUTHORITY_EXPIRED',
      hint: 'Create a new CA with kvorum certs ca --force, then new certificates for all nodes and clients.',
    });
  }
  return { from, until: end < until ? end : until };
}

function fromNow(days: number): Validity {
  const nowMs = Date.now();
  return { from: new Date(nowMs - BACKDATE_MS), until: new Date(nowMs + days * DAY_MS) };
}

function refuseTwice(names: readonly string[]): void {
  const twice = names.find((name, at) => names.indexOf(name) !== at);
  if (twice === undefined) return;
  throw new CommandError('usage', `the name ${twice} is used twice; each node and client needs a name of its own`, {
    code: 'INVALID_ARGUMENT',
  });
}
