/** `kvorum role`: roles, with their grants and abilities. */
import { Argument, Command, Option } from 'commander';
import { z } from 'zod';
import { nameWord } from '@kvorum/server/internal/rights/names.js';
import { changeRights, keysText, listed, rightsLines, seenRole, showRights } from '../client/rights.js';
import { usageError } from '../command-error.js';
import { formatTable } from '../output.js';
import type { Terminal } from '../terminal.js';
import { type ClientFlags, readKey } from './client-flags.js';
import { rightsCommand } from './rights-command.js';

const ACCESSES = ['read', 'write', 'readwrite'];
const ABILITIES = ['observe', 'operate', 'backup'];
const NAME = 'from kvorum role list';
const EVERYTHING = 'everything';

interface GrantFlags extends ClientFlags {
  readonly prefix?: true;
  readonly all?: true;
  readonly from?: string;
  readonly to?: string;
  readonly base64?: true;
}

export function roleCommand(terminal: Terminal): Command {
  const add = rightsCommand('add', 'create a role', 'role add readers')
    .alias('create')
    .argument('<name>', 'the name')
    .action((name: string, flags: ClientFlags) => {
      const done = `role ${name} was created. To give it rights: ${terminal.commandName} role grant ${nameWord(name, 'ROLE')} read --prefix PREFIX`;
      return changeRights(terminal, flags, { method: 'POST', path: ['roles'], body: { name } }, done);
    });
  const list = rightsCommand('list', 'list all roles', 'role list')
    .alias('ls')
    .action((flags: ClientFlags) =>
      showRights(
        terminal,
        flags,
        { method: 'GET', path: ['roles'] },
        z.object({ roles: z.array(seenRole) }),
        ({ roles }) =>
          formatTable(
            ['ROLE', 'GRANTS', 'ABILITIES'],
            roles.map(({ name, grants, abilities }) =>
              name === 'root' ? [name, EVERYTHING] : [name, String(grants.length), listed(abilities)],
            ),
          ),
      ),
    );
  const show = rightsCommand('show', 'show what a role allows', 'role show readers')
    .alias('get')
    .argument('<name>', NAME)
    .action((name: string, flags: ClientFlags) =>
      showRights(terminal, flags, { method: 'GET', path: ['roles', name] }, seenRole, (role) =>
        name === 'root' ? [`root may do ${EVERYTHING}`] : rightsLines(role),
      ),
    );
  const remove = rightsCommand('delete', 'delete a role; its users lose it', 'role delete readers')
    .argument('<name>', NAME)
    .action((name: string, flags: ClientFlags) =>
      changeRights(terminal, flags, { method: 'DELETE', path: ['roles', name] }, `role ${name} was deleted`),
    );
  return new Command('role')
    .summary('manage roles, and what they allow')
    .description(
      'A role allows reading or writing keys, and can have abilities. The role root may do everything. The role anonymous is that of callers without credentials.',
    )
    .addHelpText(
      'after',
      '\nExamples:\n  kvorum role add readers\n  kvorum role grant readers read --prefix shop/\n  kvorum user grant ada readers',
    )
    .addCommand(add)
    .addCommand(list)
    .addCommand(show)
    .addCommand(rightChange(terminal, 'grant', 'give a right to a role', 'now has'))
    .addCommand(rightChange(terminal, 'revoke', 'take a right from a role, written as it was granted', 'no longer has'))
    .addCommand(remove);
}

function rightChange(terminal: Terminal, verb: 'grant' | 'revoke', summary: string, result: string): Command {
  const examples = ['readwrite --prefix shop/', 'read config/rates', 'read --all --keyspace orders', 'observe'];
  const rights =
    'access to keys, or an ability: observe (health, metrics), operate (members, settings, keyspaces) or backup';
  return rightsCommand(verb, summary, ...examples.map((each) => `role ${verb} shop ${each}`))
    .alias(`${verb}-permission`)
    .argument('<role>', NAME)
    .addArgument(new Argument('<right>', rights).choices([...ACCESSES, ...ABILITIES]))
    .argument('[key]', 'one key, or with --prefix the start of keys')
    .option('--prefix', 'all keys that begin with KEY')
    .addOption(new Option('--from <key>', 'all keys from this one on').conflicts('prefix'))
    .option('--to <key>', 'with --from: only keys before this one')
    .addOption(new Option('--all', 'all keys of the keyspace').conflicts(['prefix', 'from']))
    .option('--keyspace <name>', 'the keyspace of the keys (default: "default", whatever KVORUM_KEYSPACE says)')
    .option('--base64', 'the keys are base64')
    .action((role: string, right: string, key: string | undefined, flags: GrantFlags) => {
      const { keyspace = 'default', prefix, all, from, to } = flags;
      const send = (body: object, what: string) =>
        changeRights(
          terminal,
          flags,
          { method: 'POST', path: ['roles', role, verb], body },
          `role ${role} ${result} ${what}`,
        );
      if (ACCESSES.includes(right)) {
        const keys = keysOf(key, flags);
        return send({ access: right, keyspace, ...keys }, `${right} on ${keysText(keys)} in the keyspace ${keyspace}`);
      }
      if ((key ?? prefix ?? all ?? from ?? to ?? flags.keyspace) !== undefined)
        throw usageError(`${right} is an ability for the whole cluster, so it takes no keys and no keyspace`);
      return send({ ability: right }, `the ability ${right}`);
    });
}

/** The fields of a grant that name its keys. */
function keysOf(key: string | undefined, { prefix, all, from, to, base64 }: GrantFlags): Record<string, string> {
  const hint = 'Allowed: KEY, --prefix PREFIX, --from KEY [--to KEY], or --all';
  const count = [key, all, from].filter((each) => each !== undefined).length;
  if (count !== 1) throw usageError(count === 0 ? 'the keys are missing' : 'the keys are named in several ways', hint);
  if (to !== undefined && from === undefined) throw usageError('--to needs --from', hint);
  // More likely an unset variable than the wish for all keys.
  if (key === '' || from === '') throw usageError('the key is empty; for all keys, use --all');
  if (all === true) return { prefix: '' };
  const given = Object.entries({ [prefix === true ? 'prefix' : 'key']: key, from, to });
  return Object.fromEntries(
    given.flatMap(([name, text]) => {
      if (text === undefined) return [];
      return [base64 === true ? [`${name}Base64`, Buffer.from(readKey(text, true)).toString('base64')] : [name, text]];
    }),
  );
}
