/**
 * Certificates of a node: opened before anything listens or connects, closed after everything else. The peer port and
 * all connections to peers get their network from here.
 */
import type { Warning } from '../env/warnings.js';
import {
  CertificateFileError,
  CertificateFiles,
  type CertificateFilesDeps,
  type CertificateFilesOptions,
} from './certificate-files.js';
import type { Env, Timer } from '../env/env.js';
import { LogLimiter } from '../env/log-limiter.js';
import type { Tls } from '../env/tls.js';
import { isWildcard } from '../options/address.js';
import type { ResolvedNodeOptions } from '../options/node-options.js';
import { OptionError, type OptionProblem, optionProblem } from '../options/option-error.js';

/** How often the files are read again, in milliseconds. */
const CERTIFICATE_RELOAD_MS = 10_000;

export class NodeSecurity {
  /** The machine, with a network that uses TLS between peers. */
  readonly env: Env;
  /** Undefined if the client port does not use TLS. */
  readonly client: CertificateFiles | undefined;
  readonly #all: readonly CertificateFiles[];
  #timer: Timer | undefined;
  #reloading: Promise<void> = Promise.resolve();
  #isReloading = false;

  private constructor(env: Env, client: CertificateFiles | undefined, peer: CertificateFiles | undefined) {
    this.env = env;
    this.client = client;
    this.#all = [client, peer].filter((files) => files !== undefined);
  }

  /** Fails with an OptionError that names the invalid file of each port. */
  static async open(machine: Env, options: ResolvedNodeOptions): Promise<NodeSecurity> {
    const client = clientFiles(options);
    const peer = peerFiles(options);
    const secure = client ?? peer;
    if (secure === undefined) return new NodeSecurity(machine, undefined, undefined);
    const { tls } = machine;
    if (tls === undefined)
      throw new OptionError(problemOf({ file: secure.files.cert, reason: 'TLS is not available' }));
    const deps = { ...machine, tls };
    const problems: OptionProblem[] = [];
    const ofClient = client && (await openOrReport(deps, client, problems));
    const ofPeer = peer && (await openOrReport(deps, peer, problems));
    const [first, ...others] = problems;
    if (first !== undefined) throw new OptionError(first, others);
    const env = ofPeer === undefined ? machine : secured(machine, tls, ofPeer, options);
    return new NodeSecurity(env, ofClient, ofPeer);
  }

  /** Logs warnings, and from now on reads the files again regularly. */
  start(): void {
    if (this.#all.length === 0) return;
    for (const { message } of this.warnings()) this.env.log.warn(message);
    this.#timer ??= this.env.clock.setInterval(CERTIFICATE_RELOAD_MS, () => this.#reload(), CERTIFICATE_RELOAD_MS / 10);
  }

  /** Warnings, each as a sentence with what to do. */
  warnings(): readonly Warning[] {
    return this.#all.flatMap((files) => files.warnings());
  }

  suggestions(): readonly string[] {
    return this.client?.suggestions() ?? [];
  }

  /** When the certificate of each port expires, in wall-clock milliseconds since 1970. */
  expiries(): ReadonlyMap<string, number> {
    return new Map(this.#all.map(({ port, expiresMs }) => [port, expiresMs]));
  }

  /** Stops reading the files until the next start. Idempotent. */
  close(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = undefined;
    return this.#reloading;
  }

  #reload(): void {
    if (this.#isReloading) return;
    this.#isReloading = true;
    this.#reloading = Promise.all(this.#all.map((files) => files.reload())).then(() => {
      this.#isReloading = false;
    });
  }
}

/** Adds an invalid file to `problems`. */
async function openOrReport(
  deps: CertificateFilesDeps,
  files: CertificateFilesOptions,
  problems: OptionProblem[],
): Promise<CertificateFiles | undefined> {
  try {
    return await CertificateFiles.open(deps, files);
  } catch (error) {
    if (!(error instanceof CertificateFileError)) throw error;
    problems.push(problemOf(error));
    return undefined;
  }
}

function clientFiles(options: ResolvedNodeOptions): CertificateFilesOptions | undefined {
  const { tlsCert, tlsKey, tlsClientCa, advertiseClientAddress: address = options.clientAddress } = options;
  if (tlsCert === undefined || tlsKey === undefined) return undefined;
  const ca = tlsClientCa === undefined ? undefined : { option: 'tlsClientCa', path: tlsClientCa };
  const files = { cert: { option: 'tlsCert', path: tlsCert }, key: { option: 'tlsKey', path: tlsKey }, ca };
  const host = address === undefined || isWildcard(address.host) ? undefined : address.host;
  return { port: 'client', files, rules: undefined, host };
}

function peerFiles(options: ResolvedNodeOptions): CertificateFilesOptions | undefined {
  const { peerTlsCert: cert, peerTlsKey: key, peerTlsCa: ca, peerTlsNames: names } = options;
  if (cert === undefined || key === undefined || ca === undefined) return undefined;
  const files = {
    cert: { option: 'peerTlsCert', path: cert },
    key: { option: 'peerTlsKey', path: key },
    ca: { option: 'peerTlsCa', path: ca },
  };
  return { port: 'peer', files, rules: { names } };
}

function secured(machine: Env, tls: Tls, files: CertificateFiles, { peerTlsNames: names }: ResolvedNodeOptions): Env {
  const limiter = new LogLimiter(machine.clock);
  const network = tls.createPeerNetwork(files.material, { names }, (cause, host) => {
    machine.log[limiter.isDue(`${host} ${cause}`) ? 'warn' : 'debug']('TLS handshake with another node failed', {
      host,
      cause,
    });
  });
  files.onChange((material) => network.renew(material));
  return { ...machine, network, plainNetwork: machine.network };
}

function problemOf({ file, reason }: Pick<CertificateFileError, 'file' | 'reason'>): OptionProblem {
  return optionProblem(file.option, file.path, 'a valid file', `cannot use ${file.path}: ${reason}`);
}
