/**
 * Certificate, key and authorities of one port. The files are read again and again, so that new ones are used without a
 * restart. Invalid files are reported and change nothing.
 */
import { systemWords } from '@kvorum/protocol';
import { TlsError } from '@kvorum/grpc';
import { type PemPart, readPem } from '@kvorum/grpc/internal/node/read-pem.js';
import { type Warning, warn } from '../env/warnings.js';
import type { Env, Log } from '../env/env.js';
import { CertificateError, type CertificateFacts, type PeerRules, type Tls, type TlsMaterial } from '../env/tls.js';

/** A certificate that expires sooner causes a warning. */
const EXPIRY_WARNING_MS = 14 * 24 * 3600 * 1000;
/** Larger files are rejected. */
const PEM_BYTES_MAX = 1024 * 1024;

/** The option that names a file, and the path it gives. */
export interface CertificateFile {
  readonly option: string;
  readonly path: string;
}

export interface CertificateFilesOptions {
  /** As metrics and log lines name it. */
  readonly port: 'client' | 'peer';
  readonly files: Readonly<Record<'cert' | 'key', CertificateFile>> & { readonly ca: CertificateFile | undefined };
  /** Of the peer port. */
  readonly rules: PeerRules | undefined;
  /** Of the client port: where the node tells clients to connect. */
  readonly host?: string | undefined;
}

export interface CertificateFilesDeps {
  readonly disk: Pick<Env['disk'], 'readFile'>;
  readonly clock: Pick<Env['clock'], 'wallMs'>;
  readonly log: Pick<Log, 'info' | 'warn'>;
  readonly tls: Pick<Tls, 'inspect'>;
}

/**
 * A certificate file that cannot be used. The message names option and path, but no content, because that may be a
 * private key.
 */
export class CertificateFileError extends Error {
  override readonly name = 'CertificateFileError';
  readonly file: CertificateFile;
  readonly reason: string;

  constructor(file: CertificateFile, reason: string, cause?: unknown) {
    super(`${file.option} ${file.path}: ${reason}`, cause === undefined ? undefined : { cause });
    this.file = file;
    this.reason = reason;
  }
}

export class CertificateFiles {
  readonly port: 'client' | 'peer';
  readonly #deps: CertificateFilesDeps;
  readonly #options: CertificateFilesOptions;
  #material: TlsMaterial;
  #facts: CertificateFacts;
  /** Why the present content of the files is not in use. */
  #problem: string | undefined;
  /** An earlier certificate had the advertised host, so clients may rely on it. */
  #hadHost = false;
  #onChange: ((material: TlsMaterial) => void) | undefined;

  private constructor(
    deps: CertificateFilesDeps,
    options: CertificateFilesOptions,
    material: TlsMaterial,
    facts: CertificateFacts,
  ) {
    this.port = options.port;
    this.#deps = deps;
    this.#options = options;
    this.#material = material;
    this.#facts = facts;
  }

  /** Fails with a {@link CertificateFileError}. */
  static async open(deps: CertificateFilesDeps, options: CertificateFilesOptions): Promise<CertificateFiles> {
    const material = await readFiles(deps, options);
    return new CertificateFiles(deps, options, material, inspect(deps, options, material));
  }

  /** In use now. */
  get material(): TlsMaterial {
    return this.#material;
  }

  /** The first end that causes `CERTIFICATE_EXPIRES`, for its alert. Wall-clock milliseconds since 1970. */
  get expiresMs(): number {
    const { expiresMs, issuerExpiresMs = expiresMs, authoritiesExpireMs = expiresMs } = this.#facts;
    return Math.min(expiresMs, issuerExpiresMs, authoritiesExpireMs);
  }

  /** `take` is called with each new set of certificates. One listener only. */
  onChange(take: (material: TlsMaterial) => void): void {
    this.#onChange = take;
  }

  /** Uses what has changed in the files, if it is valid. */
  async reload(): Promise<void> {
    const { port } = this;
    const { log } = this.#deps;
    try {
      const material = await readFiles(this.#deps, this.#options);
      if (isSame(material, this.#material)) {
        this.#problem = undefined;
        return;
      }
      const facts = inspect(this.#deps, this.#options, material);
      this.#refuseWorse(facts);
      this.#apply(material);
      this.#hadHost ||= this.#missingHost() === undefined;
      this.#material = material;
      this.#facts = facts;
      this.#problem = undefined;
      log.info('new certificates loaded', { port, expires: dateOf(facts.expiresMs) });
      const missing = this.#missingHost();
      if (this.#hadHost && missing !== undefined) log.warn(missing);
    } catch (error) {
      if (!(error instanceof CertificateFileError)) throw error;
      if (error.message === this.#problem) return;
      this.#problem = error.message;
      log.warn('new certificates rejected; the old ones stay in use until the files are correct', {
        port,
        cause: error.message,
      });
    }
  }

  /**
   * Keeps a valid certificate if the new one is not valid yet or has expired. The files are read again, so a
   * certificate that becomes valid later is used then.
   */
  #refuseWorse(facts: CertificateFacts): void {
    const nowMs = this.#deps.clock.wallMs();
    const isValid = ({ beginsMs, expiresMs }: Pick<CertificateFacts, 'beginsMs' | 'expiresMs'>): boolean =>
      beginsMs <= nowMs && nowMs < expiresMs;
    if (isValid(facts) || !isValid(this.#facts)) return;
    const reason = nowMs < facts.beginsMs ? 'it is not valid yet: check the clocks' : 'it has expired';
    throw new CertificateFileError(this.#options.files.cert, reason);
  }

  /** All nodes may get the same new files at the same time, so invalid ones must not stop them. */
  #apply(material: TlsMaterial): void {
    try {
      this.#onChange?.(material);
    } catch (cause) {
      throw new CertificateFileError(
        this.#options.files.cert,
        'TLS could not be set up with this certificate; to inspect it: kvorum certs show FILE',
        cause,
      );
    }
  }

  /** What needs attention, each as a sentence with what to do. */
  warnings(): readonly Warning[] {
    const { port } = this;
    const warnings: Warning[] = [];
    if (this.#problem !== undefined) {
      warnings.push(
        ...warn(
          'CERTIFICATE_INVALID',
          `the ${port} port still uses its old certificates, because the new ones are invalid: ${this.#problem}`,
        ),
      );
    }
    const nowMs = this.#deps.clock.wallMs();
    const { beginsMs, expiresMs } = this.#facts;
    if (this.#hadHost) warnings.push(...warn('CERTIFICATE_INVALID', this.#missingHost()));
    if (port === 'client') warnings.push(...this.#authoritiesWarning(nowMs), ...this.#issuerWarning(nowMs));
    const refusers = port === 'peer' ? 'other nodes refuse it' : 'clients refuse it';
    if (nowMs < beginsMs) {
      const when = new Date(beginsMs).toISOString();
      warnings.push(
        ...warn(
          'CERTIFICATE_INVALID',
          `the certificate of the ${port} port is not valid before ${when}, so ${refusers}: check the clocks`,
        ),
      );
    }
    if (expiresMs - nowMs < EXPIRY_WARNING_MS) {
      const { option, path } = this.#options.files.cert;
      const when = dateOf(expiresMs);
      const state = nowMs < expiresMs ? `expires on ${when}` : `expired on ${when}, so ${refusers}`;
      warnings.push(
        ...warn(
          'CERTIFICATE_EXPIRES',
          `the certificate of the ${port} port ${state}: put a new certificate into ${path} (${option})`,
        ),
      );
    }
    return warnings;
  }

  /** A host that is missing from the start is no warning: all clients may come through a proxy, under its name. */
  suggestions(): readonly string[] {
    const missing = this.#missingHost();
    return this.#hadHost || missing === undefined ? [] : [missing];
  }

  #missingHost(): string | undefined {
    const { host, files } = this.#options;
    if (host === undefined || this.#facts.isFor(host)) return undefined;
    return `the certificate of the client port lacks ${host}, which this node advertises, so clients that check this name refuse it: put a certificate with that host into ${files.cert.path} (${files.cert.option})`;
  }

  #authoritiesWarning(nowMs: number): readonly Warning[] {
    const { authoritiesExpireMs: endMs } = this.#facts;
    const { ca } = this.#options.files;
    if (ca === undefined || endMs === undefined || endMs - nowMs >= EXPIRY_WARNING_MS) return [];
    const [file, when] = [`${ca.path} (${ca.option})`, dateOf(endMs)];
    if (nowMs < endMs) {
      const message = `the last CA certificate in ${file} expires on ${when}, and the client port then refuses all clients: add a new CA certificate to the file, and give the clients certificates from it`;
      return warn('CERTIFICATE_EXPIRES', message);
    }
    const message = `the client port refuses all clients, because every CA certificate in ${file} has expired, the last one on ${when}: put a valid CA certificate into the file; no restart is needed`;
    return warn('CERTIFICATE_INVALID', message);
  }

  #issuerWarning(nowMs: number): readonly Warning[] {
    const { expiresMs, issuerExpiresMs: endMs = expiresMs } = this.#facts;
    if (endMs >= expiresMs || endMs - nowMs >= EXPIRY_WARNING_MS) return [];
    const { option, path } = this.#options.files.cert;
    const message = `the intermediate CA that signed the certificate of the client port ${nowMs < endMs ? 'expires' : 'expired'} on ${dateOf(endMs)}: put a new chain into ${path} (${option})`;
    return warn('CERTIFICATE_EXPIRES', message);
  }
}

function dateOf(ms: number): string {
  return new Date(ms).toISOString().slice(0, 10);
}

function isSame(a: TlsMaterial, b: TlsMaterial): boolean {
  return a.cert === b.cert && a.key === b.key && a.ca === b.ca;
}

function inspect(
  { tls }: CertificateFilesDeps,
  { files, rules }: CertificateFilesOptions,
  material: TlsMaterial,
): CertificateFacts {
  try {
    return tls.inspect(material, rules);
  } catch (error) {
    if (!(error instanceof CertificateError)) throw error;
    throw new CertificateFileError(files[error.part] ?? files.cert, error.message);
  }
}

async function readFiles(deps: CertificateFilesDeps, { files }: CertificateFilesOptions): Promise<TlsMaterial> {
  const [cert, key, ca] = await Promise.all([
    readFile(deps, files.cert, 'certificate'),
    readFile(deps, files.key, 'key'),
    files.ca && readFile(deps, files.ca, 'certificate'),
  ]);
  return { cert, key, ca };
}

async function readFile({ disk }: CertificateFilesDeps, file: CertificateFile, wanted: PemPart): Promise<string> {
  let bytes: Uint8Array;
  try {
    bytes = await disk.readFile(file.path);
  } catch (error) {
    const code = error instanceof Error && 'code' in error ? String(error.code) : String(error);
    throw new CertificateFileError(file, systemWords(code));
  }
  if (bytes.length > PEM_BYTES_MAX) throw new CertificateFileError(file, `larger than ${PEM_BYTES_MAX} bytes`);
  try {
    return readPem(bytes, wanted).join('');
  } catch (error) {
    if (!(error instanceof TlsError)) throw error;
    throw new CertificateFileError(file, error.message);
  }
}
