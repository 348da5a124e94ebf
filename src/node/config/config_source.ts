/**
 * The files that a node's configuration comes from: read whole at start and at each reload, and looked at again to see
 * whether any of them has changed, the files that they name included.
 */
import { createHash, type Hash } from 'node:crypto';
import type { FileReader } from './config.ts';
import { type FileSet, replayFiles } from './file_set.ts';
import {
  type AlertmanagerFiles,
  type ConfigPaths,
  type LoadedConfig,
  loadAlertmanagerFiles,
  loadConfig,
  loadPrometheusFiles,
  type PrometheusFiles,
  withVersions,
} from './load_config.ts';

type Access = { readonly kind: 'text' | 'glob'; readonly what: string };

export interface ReloadOptions {
  /** Nobody has said that this node's files are ready. */
  readonly isAutomatic?: boolean | undefined;
  /** The hash of files that somebody has reloaded on another node, so that an empty one among them is meant. */
  readonly expectedHash?: string | undefined;
  /** Reads only alertmanager.yml and its templates. */
  readonly only?: 'alertmanager' | undefined;
}

export class ConfigSource {
  readonly #paths: ConfigPaths;
  readonly #files: FileReader;
  readonly #enabledFeatures: readonly string[];
  readonly #environment: Readonly<Record<string, string | undefined>>;
  /** The file accesses of the last load, in order, with their results. */
  #accesses: readonly Access[] = [];
  #seen = '';
  /** The files that were not empty at the last successful load. */
  #filled: ReadonlySet<string> = new Set();
  /** The result of the last load, if that succeeded. */
  #loaded: LoadedConfig | undefined;

  constructor(
    paths: ConfigPaths,
    files: FileReader,
    enabledFeatures: readonly string[],
    environment: Readonly<Record<string, string | undefined>>,
  ) {
    this.#paths = paths;
    this.#files = files;
    this.#enabledFeatures = enabledFeatures;
    this.#environment = environment;
  }

  get paths(): ConfigPaths {
    return this.#paths;
  }

  /**
   * Rejects with ConfigError, or an Error that names a file which can't be read. An automatic load also rejects a file
   * that has become empty: that is valid, and drops all that the file had, but usually its writer has failed or not finished.
   */
  async load({ isAutomatic, expectedHash }: ReloadOptions = {}): Promise<LoadedConfig> {
    // A reload of each node reaches all others, and parsing is slow.
    if (isAutomatic && this.#loaded !== undefined && !(await this.hasChanged())) return { ...this.#loaded };
    this.#loaded = undefined;
    const reader = new WatchedReader(this.#files);
    try {
      const config = await loadConfig(this.#paths, reader, this.#enabledFeatures, this.#environment);
      const [emptied] =
        isAutomatic && config.hash !== expectedHash ? this.#filled.intersection(reader.empty) : [];
      if (emptied !== undefined)
        throw new Error(
          `${emptied} has become empty or is gone, so it is not reloaded automatically; if that is intended, leave a comment in it`,
        );
      this.#filled = reader.filled;
      this.#loaded = config;
      return config;
    } finally {
      this.#accesses = reader.accesses;
      this.#seen = reader.digest();
    }
  }

  /** Reads alertmanager.yml and its templates again, and keeps the rest of `own`. Rejects as `load` does. */
  async loadAlertmanager(own: LoadedConfig): Promise<LoadedConfig> {
    const file = this.#paths.alertmanager;
    const alertmanager = file === '' ? undefined : await loadAlertmanagerFiles(file, this.#files);
    return withVersions(own, { ...own.versions, alertmanager });
  }

  /** Loads another node's files with this node's paths, flags and environment. Rejects as `load` does. */
  loadPrometheusCopy(files: FileSet): Promise<PrometheusFiles> {
    let hasPaths = true;
    return loadPrometheusFiles(
      this.#paths,
      replayFiles(files, this.#paths.prometheus, () => hasPaths),
      {
        enabledFeatures: this.#enabledFeatures,
        environment: this.#environment,
        onJobsRead: () => {
          hasPaths = false;
        },
      },
    );
  }

  loadAlertmanagerCopy(files: FileSet): Promise<AlertmanagerFiles> {
    const file = this.#paths.alertmanager;
    return loadAlertmanagerFiles(
      file,
      replayFiles(files, file, (path) => path === file),
    );
  }

  /** Whether any file differs from the last load. */
  async hasChanged(): Promise<boolean> {
    const reader = new WatchedReader(this.#files);
    for (const { kind, what } of this.#accesses) {
      // A read error is recorded as the result.
      if (kind === 'text') await reader.readText(what).catch(() => undefined);
      else await reader.glob(what).catch(() => undefined);
    }
    return reader.digest() !== this.#seen;
  }
}

/** Records each file access and a digest of its result. */
class WatchedReader implements FileReader {
  readonly #files: FileReader;
  readonly #hash: Hash = createHash('sha256');
  readonly accesses: Access[] = [];
  readonly empty = new Set<string>();
  readonly filled = new Set<string>();

  constructor(files: FileReader) {
    this.#files = files;
  }

  async readText(path: string): Promise<string> {
    this.accesses.push({ kind: 'text', what: path });
    const text = await this.#watch(path, this.#files.readText(path));
    (text.trim() === '' ? this.empty : this.filled).add(path);
    return text;
  }

  async glob(pattern: string): Promise<readonly string[]> {
    this.accesses.push({ kind: 'glob', what: pattern });
    const paths = await this.#watch(pattern, this.#files.glob(pattern));
    // A missing rule file is no error, and reads like an empty one.
    if (paths.length === 0) this.empty.add(pattern);
    return paths;
  }

  async #watch<T>(what: string, response: Promise<T>): Promise<T> {
    try {
      const value = await response;
      this.#hash.update(JSON.stringify([what, value]));
      return value;
    } catch (error) {
      this.#hash.update(JSON.stringify([what, null]));
      throw error;
    }
  }

  digest(): string {
    return this.#hash.digest('hex');
  }
}
