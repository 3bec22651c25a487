/** `kvorum auth` turns rights on and off. `login`, `logout` and `whoami` are about who uses the other commands. */
import { Command } from 'commander';
import { z } from 'zod';
import { fetchMembers } from '../client/cluster.js';
import { type CredentialFlags, credentialVariables, givenPassword, refuseColon } from '../client/credentials.js';
import { readEndpoints } from '../client/endpoint.js';
import { replaceLogins } from '../client/logins.js';
import {
  askRights,
  changeRights,
  listed,
  rightsLines,
  seenRole,
  seenSwitch,
  seenUser,
  showRights,
} from '../client/rights.js';
import { CommandError } from '../command-error.js';
import { readVariable } from '../config/variables.js';
import { printJson, printLine } from '../output.js';
import { readPassword } from '../secret-input.js';
import type { Terminal } from '../terminal.js';
import { addConnectionFlags, type ClientFlags } from './client-flags.js';
import {
  NEW_PASSWORD_FLAG,
  newPasswordOption,
  type NewPasswordFlags,
  rightsCommand,
  RIGHTS_WAIT,
} from './rights-command.js';

const EXAMPLES = `
Examples:
  kvorum role add shop
  kvorum role grant shop readwrite --prefix shop/
  kvorum user add shop --role shop
  kvorum auth enable
  kvorum login root`;

const OFF = 'rights are off: everybody may do everything';
const SHUT_OUT = 'a node at a network address now refuses other machines, and does not start again';

export function authCommands(terminal: Terminal): readonly Command[] {
  const auth = new Command('auth')
    .summary('turn rights on or off')
    .description(
      'While rights are off, everybody may do everything, and other machines need trustNetwork or a client certificate. Users, roles and tokens can be created and handed out before they are turned on.',
    )
    .addHelpText('after', EXAMPLES)
    .addCommand(enableCommand(terminal))
    .addCommand(
      rightsCommand('disable', 'turn rights off; users and roles stay', 'auth disable').action((flags: ClientFlags) =>
        changeRights(
          terminal,
          flags,
          { method: 'POST', path: ['disable'] },
          `${OFF}, but ${SHUT_OUT}, unless it has trustNetwork or client certificates`,
        ),
      ),
    )
    .addCommand(
      rightsCommand('status', 'show whether rights are on', 'auth status').action((flags: ClientFlags) =>
        showRights(terminal, flags, { method: 'GET', path: ['status'] }, seenSwitch, ({ enabled, suggestions }) => [
          enabled ? 'rights are on' : OFF,
          ...suggestions.map((suggestion) => `suggestion: ${suggestion}`),
        ]),
      ),
    );
  return [auth, loginCommand(terminal), logoutCommand(terminal), whoamiCommand(terminal)];
}

function enableCommand(terminal: Terminal): Command {
  return rightsCommand(
    'enable',
    'turn rights on, and create the user root',
    'auth enable',
    `auth enable ${NEW_PASSWORD_FLAG} root.txt`,
  )
    .description(
      'Turns rights on, and ends when every node checks them. Creates the user root if it is missing, and asks for its password.',
    )
    .addOption(newPasswordOption())
    .option('--trust-network', 'accept ports without TLS, also in kvorum health; works while rights are on, too')
    .option('--no-trust-network', 'take that choice back')
    .action(async (flags: NewPasswordFlags & { trustNetwork?: boolean }) => {
      const question = { user: 'root', flag: NEW_PASSWORD_FLAG, file: flags.newPasswordFile, isNew: true };
      const isAsked = flags.newPasswordFile !== undefined || (await needsRootPassword(terminal, flags));
      const password = isAsked ? await readPassword(terminal, question) : undefined;
      const body = { password, trustNetwork: flags.trustNetwork };
      const answer = z.object({ wasEnabled: z.boolean(), trustNetwork: z.boolean().optional() });
      await showRights(terminal, flags, { method: 'POST', path: ['enable'], body }, answer, (shown) => {
        if (!shown.wasEnabled) return [`rights are on. To sign in: ${terminal.commandName} login root`];
        if (shown.trustNetwork === undefined) return ['rights were on already; nothing was changed'];
        return [`rights were on already; the network is ${shown.trustNetwork ? 'trusted' : 'not trusted'}`];
      });
    });
}

/** Whether turning rights on would leave no way to sign in as root. */
async function needsRootPassword(terminal: Terminal, flags: ClientFlags): Promise<boolean> {
  if ((await askRights(terminal, flags, { method: 'GET', path: ['status'] }, seenSwitch)).shown.enabled) return false;
  try {
    const { shown } = await askRights(terminal, flags, { method: 'GET', path: ['users', 'root'] }, seenUser);
    return !(shown.roles.includes('root') && shown.hasPassword);
  } catch (error) {
    if (error instanceof CommandError && error.code === 'USER_NOT_FOUND') return true;
    throw error;
  }
}

function loginCommand(terminal: Terminal): Command {
  const command = new Command('login')
    .summary('sign in for 12 hours')
    .description(
      'Asks for the password, and stores a token in ~/.config/kvorum/logins.json. Other commands use it when they are given one of these endpoints.',
    )
    .argument('<user>', 'the name of the user')
    .option(
      '--password-file <file>',
      'file with the password (default: KVORUM_PASSWORD_FILE, a prompt, or standard input)',
    );
  return addConnectionFlags(command, RIGHTS_WAIT)
    .addHelpText(
      'after',
      '\nExamples:\n  kvorum login root\n  kvorum login ada --endpoint https://10.0.0.1:2379 --password-file ada.txt',
    )
    .action((user: string, flags: ClientFlags & CredentialFlags) => logIn(terminal, user, flags));
}

async function logIn(terminal: Terminal, user: string, flags: ClientFlags & CredentialFlags): Promise<void> {
  const { env, stdout, stderr } = terminal;
  const known = flags.passwordFile === '-' ? undefined : givenPassword(terminal, flags);
  if ((known ?? flags.passwordFile) === undefined) refuseColon(user);
  const given = urlsOf(terminal, flags);
  const password = known ?? (await readPassword(terminal, { user, flag: '--password-file', file: undefined }));
  const request = { method: 'POST', path: ['sign-in'], body: { user, password } } as const;
  const signedIn = z.object({ token: z.string(), expiresAt: z.string() });
  const { token, expiresAt } = (await askRights(terminal, flags, request, signedIn)).shown;
  const { members } = (await fetchMembers(terminal, { ...flags, credentials: { token } })).shown;
  const scheme = given.some((url) => url.startsWith('https:')) ? 'https' : 'http';
  const advertised = members.flatMap(({ clientAddress }) =>
    clientAddress === '' ? [] : `${scheme}://${clientAddress}`,
  );
  // Through a tunnel or a proxy, the nodes' own addresses may belong to somebody else here.
  const urls = given.some((url) => advertised.includes(url)) ? [...new Set([...given, ...advertised])] : given;
  await replaceLogins(env, urls, { urls, user, token });
  if (flags.json === true) return printJson(stdout, { user, expiresAt, endpoints: urls });
  printLine(stdout, `signed in as ${user} at ${urls.join(', ')}, until ${expiresAt.replace(/\.\d+Z$/, 'Z')}`);
  const { token: tokenVariable, tokenFile, user: userVariable } = credentialVariables;
  const stronger = [tokenVariable, tokenFile, userVariable].find((name) => readVariable(env, name) !== undefined);
  if (stronger !== undefined) printLine(stderr, `${stronger} is set: commands use this login only after you unset it`);
}

function logoutCommand(terminal: Terminal): Command {
  const command = new Command('logout')
    .summary('sign out')
    .description(
      'Deletes the token that kvorum login has stored for this cluster, and ends its sign-in, so that copies stop working.',
    );
  return addConnectionFlags(command, RIGHTS_WAIT)
    .addHelpText('after', '\nExample:\n  kvorum logout')
    .action((flags: ClientFlags) => logOut(terminal, flags));
}

async function logOut(terminal: Terminal, flags: ClientFlags): Promise<void> {
  const urls = urlsOf(terminal, flags);
  const logins = await replaceLogins(terminal.env, urls);
  const failures: CommandError[] = [];
  for (const { urls: endpoint, token } of logins) {
    const request = { method: 'POST', path: ['sign-out'], body: { token } } as const;
    await askRights(terminal, { ...flags, endpoint, endpoints: [] }, request, z.unknown()).catch((error: unknown) => {
      if (!(error instanceof CommandError)) throw error;
      failures.push(error);
    });
  }
  const [cause] = failures;
  if (cause !== undefined) {
    const hint = 'Copies of it may work for up to 12 hours. To end them, change the password: kvorum user passwd USER';
    throw new CommandError('failed', `the login is deleted here, but not in the cluster: ${cause.message}`, {
      code: cause.code,
      hint,
      cause,
    });
  }
  const users = logins.map(({ user }) => user);
  if (flags.json === true) printJson(terminal.stdout, { users });
  else
    printLine(
      terminal.stdout,
      users.length > 0 ? `signed out ${listed(users)}` : `nobody is signed in at ${listed(urls)}`,
    );
}

function whoamiCommand(terminal: Terminal): Command {
  const me = seenRole
    .omit({ name: true })
    .extend({ enabled: z.boolean(), user: z.string().nullable(), roles: z.array(z.string()), isRoot: z.boolean() });
  return rightsCommand('whoami', 'show who you are, and what you may do', 'whoami').action((flags: ClientFlags) =>
    showRights(terminal, flags, { method: 'GET', path: ['me'] }, me, (shown) => [
      `user: ${shown.user ?? '- (not signed in)'}`,
      `roles: ${listed(shown.roles)}`,
      ...(shown.isRoot ? [shown.enabled ? 'root may do everything' : OFF] : rightsLines(shown)),
    ]),
  );
}

function urlsOf({ env }: Terminal, flags: ClientFlags): readonly string[] {
  return readEndpoints(flags, env).map(({ url }) => url);
}
