/** All commands by name. Only the requested one is loaded, which saves time and, for nodes, memory. */
import type { Command } from 'commander';
import type { CommandDeps } from './command-deps.js';

interface CommandGroup {
  /** Names and aliases of all commands from `load`. A group without them is loaded for any name that no group has. */
  readonly names?: readonly string[];
  readonly load: (deps: CommandDeps) => Promise<readonly Command[]>;
}

/** In the order of the help. */
export const commandGroups: readonly CommandGroup[] = [
  {
    names: ['serve', 'join', 'dev'],
    load: async (deps) => {
      const { devCommand, joinCommand, serveCommand } = await import('./serve.js');
      return [serveCommand(deps), joinCommand(deps), devCommand(deps)];
    },
  },
  { names: ['demo'], load: async (deps) => [(await import('./demo.js')).demoCommand(deps)] },
  { names: ['config'], load: async ({ terminal }) => [(await import('./config.js')).configCommand(terminal)] },
  { names: ['get'], load: async ({ terminal }) => [(await import('./get.js')).getCommand(terminal)] },
  { load: async ({ terminal }) => (await import('./writes.js')).writeCommands(terminal) },
  { names: ['ls', 'list'], load: async ({ terminal }) => [(await import('./ls.js')).lsCommand(terminal)] },
  { names: ['lease'], load: async ({ terminal }) => [(await import('./lease.js')).leaseCommand(terminal)] },
  { names: ['txn'], load: async ({ terminal }) => [(await import('./txn.js')).txnCommand(terminal)] },
  { names: ['lock', 'elect'], load: async (deps) => (await import('./lock.js')).lockCommands(deps) },
  { names: ['queue'], load: async ({ terminal }) => [(await import('./queue.js')).queueCommand(terminal)] },
  { names: ['watch'], load: async ({ terminal }) => [(await import('./watch.js')).watchCommand(terminal)] },
  { names: ['import'], load: async ({ terminal }) => [(await import('./import.js')).importCommand(terminal)] },
  { names: ['export'], load: async ({ terminal }) => [(await import('./export.js')).exportCommand(terminal)] },
  { names: ['status'], load: async ({ terminal }) => [(await import('./status.js')).statusCommand(terminal)] },
  { names: ['servers'], load: async ({ terminal }) => [(await import('./servers.js')).serversCommand(terminal)] },
  { names: ['health'], load: async ({ terminal }) => [(await import('./health.js')).healthCommand(terminal)] },
  { names: ['can-stop'], load: async ({ terminal }) => [(await import('./can-stop.js')).canStopCommand(terminal)] },
  { names: ['top'], load: async ({ terminal }) => [(await import('./top.js')).topCommand(terminal)] },
  { names: ['keyspace'], load: async ({ terminal }) => [(await import('./keyspace.js')).keyspaceCommand(terminal)] },
  {
    names: ['auth', 'login', 'logout', 'whoami'],
    load: async ({ terminal }) => (await import('./auth.js')).authCommands(terminal),
  },
  { names: ['user'], load: async ({ terminal }) => [(await import('./user.js')).userCommand(terminal)] },
  { names: ['role'], load: async ({ terminal }) => [(await import('./role.js')).roleCommand(terminal)] },
  { names: ['token'], load: async ({ terminal }) => [(await import('./user.js')).tokenCommand(terminal)] },
  { names: ['rebalance'], load: async ({ terminal }) => [(await import('./rebalance.js')).rebalanceCommand(terminal)] },
  { names: ['members'], load: async ({ terminal }) => [(await import('./members.js')).membersCommand(terminal)] },
  {
    names: ['promote', 'demote', 'unpin', 'remove', 'leave', 'transfer-leader'],
    load: async ({ terminal }) => (await import('./member-changes.js')).memberChangeCommands(terminal),
  },
  {
    names: ['gossip-keys'],
    load: async ({ terminal }) => [(await import('./gossip-keys.js')).gossipKeysCommand(terminal)],
  },
  { names: ['scale'], load: async ({ terminal }) => [(await import('./scale.js')).scaleCommand(terminal)] },
  { names: ['settings'], load: async ({ terminal }) => [(await import('./settings.js')).settingsCommand(terminal)] },
  { names: ['compact'], load: async ({ terminal }) => [(await import('./compact.js')).compactCommand(terminal)] },
  { names: ['backup'], load: async ({ terminal }) => [(await import('./backup.js')).backupCommand(terminal)] },
  { names: ['restore'], load: async ({ terminal }) => [(await import('./restore.js')).restoreCommand(terminal)] },
  { names: ['recover'], load: async ({ terminal }) => [(await import('./recover.js')).recoverCommand(terminal)] },
  { names: ['bench'], load: async (deps) => [(await import('./bench.js')).benchCommand(deps)] },
  { names: ['certs'], load: async ({ terminal }) => [(await import('./certs.js')).certsCommand(terminal)] },
  {
    names: ['completion'],
    load: async ({ terminal }) => [(await import('./completion.js')).completionCommand(terminal)],
  },
];
