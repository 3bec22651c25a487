/** Why a port could not be opened, as an error that says what to change. */
import { KvorumError, systemWords } from '@kvorum/protocol';
import type { Address } from '../env/network.js';

/** `name` is the name of the port, such as `client port`. Other errors are returned unchanged. */
export function listenError(error: unknown, name: string, { host, port }: Address): unknown {
  if (!(error instanceof Error)) return error;
  const at = `${host}:${port}`;
  const code = 'code' in error ? String(error.code) : error.message;
  switch (code) {
    case 'EADDRINUSE':
      return optionError(
        'port',
        `${name} ${at} is already in use; choose another port`,
        'a free port, or 0 for any',
        error,
      );
    case 'EACCES':
      return optionError(
        'port',
        `no permission to listen on ${name} ${at}; choose a port above 1023`,
        'a port above 1023',
        error,
      );
    default:
      return optionError('host', `cannot listen on ${at} (${systemWords(code)})`, 'an address of this machine', error);
  }
}

function optionError(field: string, message: string, allowed: string, cause: Error): KvorumError {
  return new KvorumError('INVALID_ARGUMENT', message, { field, allowed }, cause);
}
