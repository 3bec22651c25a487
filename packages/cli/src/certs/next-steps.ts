/** The commands to type after certificates were created. */
import { clientPortDefault } from '@kvorum/protocol';
import { formatAddress } from '@kvorum/server/options/address.js';
import { pathsOf } from './folder.js';
import { AUTHORITY_NAME, clusterOf } from './names.js';
import type { Made } from './make.js';
import { shellWord } from '@kvorum/server/options/shell-word.js';

/** The default folder for certificates. */
export const FOLDER_DEFAULT = 'certs';

export interface NextStepsOptions {
  readonly folder: string;
  readonly commandName: string;
}

/** The flags for nodes and clients with the new certificates. */
export function nextSteps(made: readonly Made[], options: NextStepsOptions): readonly string[] {
  const { folder, commandName } = options;
  const kept = made[0]?.kept;
  if (kept !== undefined) {
    const advice =
      'Nodes and clients must trust both CAs until all have new certificates: see docs/security.md#replace-the-authority';
    return ['', `The old CA is kept as ${kept.join(' and ')}.`, advice];
  }
  const ca = shellWord(pathsOf(folder, AUTHORITY_NAME).certificate);
  const nodes = made.filter(({ kind }) => kind === 'node');
  const [client] = made.filter(({ kind }) => kind === 'client');
  const lines: string[] = [];
  if (nodes.length > 0) {
    const several = nodes.length > 1 ? ', each with its own certificate' : '';
    lines.push('', `Add these flags when you start the ${nodes.length > 1 ? 'nodes' : 'node'}${several}:`, '');
    for (const node of nodes) lines.push(...serveLines(node, ca, options));
    lines.push('', `Give each node ca.crt and its own .crt and .key files. Never copy ca.key.`);
  }
  if (client !== undefined) {
    const endpoint = `https://${formatAddress({ host: nodes[0]?.hosts[1] ?? 'HOST', port: clientPortDefault })}`;
    const own = `--cert ${shellWord(client.certificate)} --key ${shellWord(client.key)}`;
    lines.push('', 'Connect to the cluster with:', '', `  ${commandName} health -e ${endpoint} --ca ${ca} ${own}`);
  } else {
    const out = folder === FOLDER_DEFAULT ? '' : ` --out ${shellWord(folder)}`;
    lines.push('', `With --tls-client-ca, clients also need certificates: ${commandName} certs client NAME${out}`);
  }
  return lines;
}

function serveLines({ certificate, key, hosts }: Made, ca: string, { commandName }: NextStepsOptions): string[] {
  const clusterName = hosts.map(clusterOf).find(Boolean);
  const [cert, own] = [shellWord(certificate), shellWord(key)];
  const cluster = clusterName === 'kvorum' ? '' : ` --cluster-name ${clusterName}`;
  return [
    `  ${commandName} serve${cluster} --tls-cert ${cert} --tls-key ${own} --tls-client-ca ${ca} \\`,
    `    --peer-tls-cert ${cert} --peer-tls-key ${own} --peer-tls-ca ${ca}`,
  ];
}
