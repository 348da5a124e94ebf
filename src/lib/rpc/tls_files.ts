/**
 * Polls a node's TLS files, since certificates are renewed while nodes run. New connections use the current files;
 * unusable files are ignored.
 */
import { readFile } from 'node:fs/promises';
import { createSecureContext } from 'node:tls';
import type { experimental } from '@grpc/grpc-js';
import { type Clock, errorText, type Logger, repeat, type Timer } from '../base/index.ts';

export interface ClusterTlsFiles {
  readonly caFile: string;
  readonly certFile: string;
  readonly keyFile: string;
  /** The name that peers' certificates carry when it isn't the host that is dialled. */
  readonly serverName?: string;
  /** The addresses given with `--cluster.join`. */
  readonly seeds?: readonly string[];
}

interface Deps {
  readonly clock: Clock;
  readonly log: Logger;
}

type CaListener = Parameters<experimental.CertificateProvider['addCaCertificateListener']>[0];
type IdentityListener = Parameters<experimental.CertificateProvider['addIdentityCertificateListener']>[0];

interface Pems {
  readonly ca: Buffer;
  readonly cert: Buffer;
  readonly key: Buffer;
}

const lookIntervalMs = 30_000;

/** Rejects with the file system's error, or OpenSSL's. */
export async function readPems({ caFile, certFile, keyFile }: ClusterTlsFiles): Promise<Pems> {
  const [ca, cert, key] = await Promise.all([caFile, certFile, keyFile].map((file) => readFile(file)));
  const pems = { ca, cert, key } as Pems;
  createSecureContext(pems);
  return pems;
}

export class TlsFileWatch implements experimental.CertificateProvider {
  readonly #files: ClusterTlsFiles;
  readonly #deps: Deps;
  readonly #caListeners = new Set<CaListener>();
  readonly #identityListeners = new Set<IdentityListener>();
  #pems: Pems;
  #timer: Timer | undefined;
  #failure = '';

  private constructor(files: ClusterTlsFiles, pems: Pems, deps: Deps) {
    this.#files = files;
    this.#pems = pems;
    this.#deps = deps;
  }

  /** Rejects when the files can't be used. To be stopped. */
  static async open(files: ClusterTlsFiles, deps: Deps): Promise<TlsFileWatch> {
    const watch = new TlsFileWatch(files, await readPems(files), deps);
    watch.#timer = repeat(deps.clock, lookIntervalMs, () => watch.#look());
    return watch;
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** Never rejects: a renewal may be half done, and the next poll tries again. */
  async #look(): Promise<void> {
    const { log } = this.#deps;
    try {
      const pems = await readPems(this.#files);
      this.#failure = '';
      if ((['ca', 'cert', 'key'] as const).every((name) => pems[name].equals(this.#pems[name]))) return;
      this.#pems = pems;
      for (const listener of this.#caListeners) listener(this.#caUpdate);
      for (const listener of this.#identityListeners) listener(this.#identityUpdate);
      log.info('Reloaded the cluster TLS files');
    } catch (error) {
      const failure = errorText(error);
      if (failure !== this.#failure)
        log.warn({ err: failure }, 'Failed to reload the cluster TLS files; keeping the previous ones');
      this.#failure = failure;
    }
  }

  get #caUpdate(): { caCertificate: Buffer } {
    return { caCertificate: this.#pems.ca };
  }

  get #identityUpdate(): { certificate: Buffer; privateKey: Buffer } {
    return { certificate: this.#pems.cert, privateKey: this.#pems.key };
  }

  // A new listener is called asynchronously, once it is ready.

  addCaCertificateListener(listener: CaListener): void {
    this.#caListeners.add(listener);
    process.nextTick(() => listener(this.#caUpdate));
  }

  removeCaCertificateListener(listener: CaListener): void {
    this.#caListeners.delete(listener);
  }

  addIdentityCertificateListener(listener: IdentityListener): void {
    this.#identityListeners.add(listener);
    process.nextTick(() => listener(this.#identityUpdate));
  }

  removeIdentityCertificateListener(listener: IdentityListener): void {
    this.#identityListeners.delete(listener);
  }
}
