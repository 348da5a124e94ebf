/**
 * Targets written in files that other programs keep: read again when the file system says that something
 * changed, and at an interval for those file systems that don't say. A file that can't be understood keeps the
 * groups that it last had; a file that is gone takes its groups with it.
 */
import { type FSWatcher, watch } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { basename, dirname, extname } from 'node:path';
import { errorText } from '../../lib/base/index.ts';
import { decodeFileText } from '../../lib/config/index.ts';
import type { FileSdConfig } from './config/static_types.ts';
import { BadTargetsError } from './errors.ts';
import { expandGlob, matchesWildcard } from './glob.ts';
import { type GroupList, readGroupList } from './group_list.ts';
import { type DiscoveryDeps, runRefreshLoop } from './refresh.ts';
import { type Discovery, type Publish, type TargetGroup, unreadGroup } from './target_group.ts';

export const filePathLabel = '__meta_filepath';
const fileBytesMax = 64 * 1024 * 1024;

export function createFileDiscovery(config: FileSdConfig, deps: DiscoveryDeps): Discovery {
  return {
    async start(publish, signal) {
      const run = new FileDiscovery(config, deps);
      try {
        await run.loop(publish, signal);
      } finally {
        run.close();
      }
    },
  };
}

class FileDiscovery {
  readonly #config: FileSdConfig;
  readonly #deps: DiscoveryDeps;
  readonly #watchers = new Map<string, { readonly watcher: FSWatcher; readonly identity: string }>();
  #failures: string[] = [];
  #wake: () => void = () => undefined;
  /** The last good groups of each file that exists. */
  #groups = new Map<string, GroupList>();

  constructor(config: FileSdConfig, deps: DiscoveryDeps) {
    this.#config = config;
    this.#deps = deps;
  }

  loop(publish: Publish, signal: AbortSignal): Promise<void> {
    return runRefreshLoop(
      {
        mechanism: 'file',
        intervalMs: this.#config.refreshIntervalMs,
        refresh: () => this.#refresh(),
        partialFailures: () => this.#failures,
        onStart: (wake) => {
          this.#wake = wake;
        },
      },
      this.#deps,
      publish,
      signal,
    );
  }

  close(): void {
    for (const { watcher } of this.#watchers.values()) watcher.close();
    this.#watchers.clear();
  }

  async #refresh(): Promise<TargetGroup[]> {
    const { clock, metrics } = this.#deps;
    const startedAtMs = clock.monotonicMs();
    this.#failures = [];
    // Before reading, so that no change falls between the reading and the watching.
    await this.#watchDirectories();
    const paths = new Set<string>();
    for (const pattern of this.#config.files) for (const path of await expandGlob(pattern)) paths.add(path);
    const groups = new Map<string, GroupList>();
    for (const path of paths) {
      const found = await this.#read(path);
      if (found !== undefined) groups.set(path, found);
    }
    for (const path of this.#groups.keys())
      if (!groups.has(path)) metrics.fileMtime.remove({ filename: path });
    this.#groups = groups;
    metrics.fileScanDuration.observe((clock.monotonicMs() - startedAtMs) / 1000);
    return [...groups.values()].flatMap((list) => list.groups);
  }

  /** Undefined when the file doesn't exist. */
  async #read(path: string): Promise<GroupList | undefined> {
    const { log, metrics, clock } = this.#deps;
    const last = this.#groups.get(path);
    try {
      const { size, mtimeMs } = await stat(path);
      if (size > fileBytesMax) throw new BadTargetsError(`${size} bytes, at most ${fileBytesMax} are read`);
      const text = decodeFileText(await readFile(path));
      // Empty YAML is valid, but usually its writer has failed or not finished, and targets that are gone cannot page.
      if (text.trim() === '' && last?.groups.some(({ targets }) => targets.length > 0))
        throw new BadTargetsError(
          'the file has become empty; to remove all its targets, write [] or delete it',
        );
      const syntax = extname(path).toLowerCase() === '.json' ? 'json' : 'yaml';
      const list = await readGroupList(text, { source: path, label: filePathLabel, syntax, last }, clock);
      metrics.fileMtime.set({ filename: path }, mtimeMs / 1000);
      return list;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
      metrics.fileReadErrors.inc();
      this.#failures.push(`${path}: ${errorText(error)}`);
      log.error(
        { path, err: errorText(error) },
        'Failed to read a target file; keeping its previous targets',
      );
      return last ?? { groups: [unreadGroup(path)], byDigest: new Map() };
    }
  }

  /** Watches the directories, not the files: editors and deployments replace files by renaming. */
  async #watchDirectories(): Promise<void> {
    const namesByDirectory = new Map<string, string[]>();
    for (const pattern of this.#config.files) {
      for (const directory of await expandGlob(dirname(pattern))) {
        namesByDirectory.set(directory, [...(namesByDirectory.get(directory) ?? []), basename(pattern)]);
      }
    }
    for (const directory of this.#watchers.keys()) {
      if (!namesByDirectory.has(directory)) this.#unwatch(directory);
    }
    for (const [directory, names] of namesByDirectory) {
      try {
        // A recreated directory needs a new watch, even if it has the same inode number.
        const { ino, birthtimeMs } = await stat(directory);
        const identity = `${ino} ${birthtimeMs}`;
        if (this.#watchers.get(directory)?.identity === identity) continue;
        this.#unwatch(directory);
        const onChange = (_: string, name: string | null): void => {
          if (isOfInterest(name, names)) this.#wake();
        };
        const watcher = watch(directory, { persistent: false }, onChange);
        this.#watchers.set(directory, { watcher, identity });
        watcher.on('error', (error) => {
          this.#watchFailed(directory, error);
          this.#unwatch(directory);
        });
      } catch (error) {
        this.#unwatch(directory);
        this.#watchFailed(directory, error);
      }
    }
  }

  #unwatch(directory: string): void {
    this.#watchers.get(directory)?.watcher.close();
    this.#watchers.delete(directory);
  }

  #watchFailed(directory: string, error: unknown): void {
    this.#deps.metrics.fileWatcherErrors.inc();
    this.#deps.log.warn({ directory, err: errorText(error) }, 'Failed to watch a directory of target files');
  }
}

/**
 * Whether a change in a directory may be one of its target files. Mounted volumes of Kubernetes change by a hidden link
 * that the visible files lead through.
 */
const isOfInterest = (name: string | null, patterns: readonly string[]): boolean =>
  name === null || name.startsWith('.') || patterns.some((pattern) => matchesWildcard(name, pattern));
