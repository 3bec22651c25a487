/** Key expiry: the countdown, and the form field that changes the expiry. */
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { RequestError, requestJson } from './request.js';
import { Problem } from './form.js';
import { duration } from './format.js';
import { baseOf } from './key.js';

/** A new expiry chosen by the user. `text` is a duration such as `30s`, or a lease ID. */
export interface Lifetime {
  readonly kind: 'never' | 'ttl' | 'lease';
  readonly text: string;
}

export interface Expiry {
  readonly lease: string | undefined;
  /** When the key or its lease expires, on the `performance.now()` clock. */
  readonly expiresAtMs: number | undefined;
}

/** Two reads of one expiry differ by the time that they take. */
const SAME_EXPIRY_MS = 1_000;

export function hasExpiry({ lease, expiresAtMs }: Expiry): boolean {
  return (expiresAtMs ?? lease) !== undefined;
}

export function isSameExpiry(a: Expiry, b: Expiry): boolean {
  if ((a.lease ?? b.lease) !== undefined || !hasExpiry(a)) return a.lease === b.lease && hasExpiry(a) === hasExpiry(b);
  return Math.abs((a.expiresAtMs ?? 0) - (b.expiresAtMs ?? Infinity)) < SAME_EXPIRY_MS;
}

/** What the field must say to give a key this expiry. If its time has passed, the user has to type a new one. */
export function lifetimeOf({ lease, expiresAtMs }: Expiry): Lifetime {
  if (lease !== undefined) return { kind: 'lease', text: lease };
  if (expiresAtMs === undefined) return { kind: 'never', text: '' };
  const seconds = Math.floor((expiresAtMs - performance.now()) / 1_000);
  return { kind: 'ttl', text: seconds > 0 ? `${seconds}s` : '' };
}

/** What the user has typed as a time or a lease. Undefined for `never`. */
export function unlessNever(typed: string): string | undefined {
  const text = typed.trim();
  return /^never$/i.test(text) ? undefined : text;
}

/** The query string for a PUT. */
export function queryOf({ kind, text }: Lifetime): string {
  const given = unlessNever(text);
  return kind === 'never' || given === undefined ? '' : `?${kind}=${encodeURIComponent(given)}`;
}

/** The message for an invalid TTL or lease. Undefined for any other error. */
export function lifetimeProblemOf(error: unknown): string | undefined {
  if (!(error instanceof RequestError)) return undefined;
  if (error.code === 'LEASE_NOT_FOUND') return 'There is no such lease. It may have expired.';
  if (error.code === 'CROSS_SLOT') return error.message;
  // In a transaction, the field is `then[0].ttl`.
  const field = error.field?.split('.').at(-1);
  if (field === 'lease') return 'Enter a lease ID: a whole number.';
  return field === 'ttl' || field === 'expire'
    ? 'Enter a time with its unit, such as 30s, 10m, 12h or 7d, of up to 100 years, or never.'
    : undefined;
}

/** Such as `expires in 5 s`. It counts down. */
export function ExpiryText({ lease, expiresAtMs }: Expiry): JSX.Element {
  const [, setState] = useState({});
  useEffect(() => {
    const timer = setInterval(() => setState({}), 1_000);
    return () => clearInterval(timer);
  }, []);
  const left = expiresAtMs === undefined ? '' : ` in ${duration(Math.max(0, expiresAtMs - performance.now()))}`;
  if (lease === undefined) return <>{left ? `expires${left}` : 'never expires'}</>;
  return <>{`expires with lease ${lease}${left && `${left} unless the lease is kept alive`}`}</>;
}

interface FieldProps {
  readonly keyspace: string;
  readonly lifetime: Lifetime | undefined;
  readonly stored: Expiry & { readonly isUnread?: true };
  readonly problem: string | undefined;
  readonly onChange: (lifetime: Lifetime | undefined) => void;
}

export function LifetimeField({ keyspace, lifetime, stored, problem, onChange }: FieldProps): JSX.Element {
  const mayExpire = hasExpiry(stored) || stored.isUnread;
  const kind = lifetime?.kind ?? (mayExpire ? 'keep' : 'never');
  const choose = (chosen: string): void => {
    if (chosen === 'ttl' || chosen === 'lease') onChange({ kind: chosen, text: '' });
    else onChange(chosen === 'never' && mayExpire ? { kind: 'never', text: '' } : undefined);
  };
  return (
    <div class="lifetime">
      <label>
        Expires{' '}
        <select value={kind} onChange={({ currentTarget }) => choose(currentTarget.value)}>
          {mayExpire && <option value="keep">as it does now</option>}
          <option value="never">never</option>
          <option value="ttl">after a time</option>
          <option value="lease">with a lease</option>
        </select>
      </label>
      {lifetime !== undefined && lifetime.kind !== 'never' && (
        <input
          aria-label={lifetime.kind === 'ttl' ? 'Time' : 'Lease'}
          aria-describedby="lifetime-problem"
          aria-invalid={problem !== undefined}
          placeholder={lifetime.kind === 'ttl' ? 'such as 30s, 10m or 7d' : 'lease ID'}
          list={lifetime.kind === 'lease' ? 'leases' : undefined}
          value={lifetime.text}
          onInput={({ currentTarget }) => onChange({ ...lifetime, text: currentTarget.value })}
        />
      )}
      {lifetime?.kind === 'lease' && <Leases keyspace={keyspace} />}
      <div id="lifetime-problem">{problem && <Problem text={problem} />}</div>
    </div>
  );
}

interface Lease {
  readonly id: string;
  readonly remainingMs: number;
}

/** A longer list of suggestions would not be useful. */
const LEASES_MAX = 100;

/** Suggestions for the lease field. */
function Leases({ keyspace }: Pick<FieldProps, 'keyspace'>): JSX.Element {
  const [leases, setLeases] = useState<readonly Lease[]>([]);
  useEffect(() => {
    // Errors are ignored: the user can still type an ID.
    requestJson<{ readonly leases: readonly Lease[] }>(`${baseOf(keyspace)}/leases?limit=${LEASES_MAX}`).then(
      (response) => setLeases(response.leases),
      () => undefined,
    );
  }, []);
  return (
    <datalist id="leases">
      {leases.map(({ id, remainingMs }) => (
        <option key={id} value={id}>
          {duration(remainingMs)} left
        </option>
      ))}
    </datalist>
  );
}
