/**
 * Reorders arguments for commander. Other tools have connection options first: `etcdctl --endpoints … get`, `redis-cli
 * -h … get`.
 */

const withValue = /^(?:-e|--(?:endpoints?|ca|cert|key|keyspace|server-name|timeout|user|password-file|token-file))$/;
const withoutValue =
  /^(?:-e.+|--json|--(?:endpoints?|ca|cert|key|keyspace|server-name|timeout|user|password-file|token-file)=.*)$/s;

/** Moves client options from before the command to after it. The command may be in capitals, as in Redis. */
export function inOrder(args: readonly string[]): readonly string[] {
  let at = 0;
  while (at < args.length) {
    const arg = args[at] ?? '';
    if (withValue.test(arg)) at += 2;
    else if (withoutValue.test(arg)) at += 1;
    else break;
  }
  const [command, ...others] = args.slice(at);
  // --help or a mistake, which commander handles.
  if (command === undefined || command.startsWith('-')) return args;
  // Arguments after -- are not options.
  const end = others.includes('--') ? others.indexOf('--') : others.length;
  return [wordOf(command), ...others.slice(0, end), ...args.slice(0, at), ...others.slice(end)];
}

function wordOf(command: string): string {
  if (command === 'version') return '--version';
  return /^[A-Z]{2,9}$/.test(command) ? command.toLowerCase() : command;
}
