/** `kvorum servers`: lists the nodes as clients see them. */
import type { ServerInfo } from '@kvorum/client';
import { Command } from 'commander';
import { withClient } from '../client/connection.js';
import { formatTable, printJson, printLines } from '../output.js';
import type { Terminal } from '../terminal.js';
import { addClientFlags, type ClientFlags } from './client-flags.js';

const EXAMPLES = `
Examples:
  kvorum servers
  kvorum servers --endpoint 10.0.0.1:2379 --json | jq -r .address`;

export function serversCommand(terminal: Terminal): Command {
  const command = new Command('servers')
    .summary('list the addresses that clients can connect to')
    .description(
      'Shows the client address and role of each node, and whether the node that you ask is connected to it.',
    );
  return addClientFlags(command)
    .addHelpText('after', EXAMPLES)
    .action(async (flags: ClientFlags) => {
      const servers = await withClient(terminal, flags, (client) => client.servers());
      const sorted = servers.toSorted((a, b) => Number(a.id) - Number(b.id));
      if (flags.json === true) {
        for (const server of sorted) printJson(terminal.stdout, server);
        return;
      }
      printLines(terminal.stdout, formatTable(header, sorted.map(showServer)));
    });
}

const header = ['NODE', 'ADDRESS', 'ROLE', 'ZONE', 'VERSION', 'CONNECTED'];

function showServer({ id, address, role, zone, version, isConnected }: ServerInfo): string[] {
  return [id, address, role, zone, version]
    .map((text) => (text === '' ? '-' : text))
    .concat(isConnected ? 'yes' : 'no');
}
