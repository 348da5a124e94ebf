/**
 * Reloads the configuration on a signal or a request or, if enabled, when a file changes. A configuration that cannot
 * be read or applied changes nothing: the old one stays in force, and the log, the metrics and the caller get the
 * reason.
 */
import {
  type Clock,
  CodedError,
  errorText,
  type Logger,
  type Problem,
  problemKinds,
  repeat,
  type Timer,
} from '../../lib/base/index.ts';
import { ConfigError } from '../../lib/config/index.ts';
import { quoteGo } from '../../lib/model/index.ts';
import type { ConfigStatus } from '../own_metrics.ts';
import { unsupportedDiscovery } from './config.ts';
import type { ConfigSource } from './config_source.ts';
import type { LoadedConfig } from './load_config.ts';

/** The minimum interval between checks of the files. */
const lookIntervalMsMin = 1_000;
const failureLengthMax = 1_000;

const twoPaths: Problem = {
  code: 'duplicate_notifications',
  severity: 'warning',
  message:
    'Both the built-in Alertmanager and alerting.alertmanagers are configured, so every alert can page twice',
};

interface Deps {
  readonly source: ConfigSource;
  /** Rejects if a part of the node refuses the configuration. The old one then stays in force everywhere. */
  readonly apply: (config: LoadedConfig) => Promise<void>;
  /** Called with the outcome of each reload. */
  readonly onReload?: (isGood: boolean) => void;
  readonly clock: Clock;
  readonly log: Logger;
}

export class ConfigReloader {
  readonly #deps: Deps;
  #isLastReloadGood = false;
  #lastConfigMs = 0;
  /** Why the last reload failed. */
  #failure: string | undefined;
  #pagesTwice = false;
  #unsupported: readonly Problem[] = [];
  #warnings: readonly string[] = [];
  /** Settled once the first configuration is in force, or never will be. */
  readonly #started = Promise.withResolvers<void>();
  #reloading: Promise<void> = this.#started.promise;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  get status(): ConfigStatus {
    return { isLastReloadGood: this.#isLastReloadGood, lastConfigMs: this.#lastConfigMs };
  }

  /** The settings of the active configuration that have no effect. */
  get warnings(): readonly string[] {
    return this.#warnings;
  }

  problems(): Problem[] {
    const message = `The last reload failed, so the node runs its previous configuration: ${this.#failure}`;
    const failed: Problem = { code: 'reload_failed', severity: 'warning', message };
    return [
      ...(this.#failure === undefined ? [] : [failed]),
      ...(this.#pagesTwice ? [twoPaths] : []),
      ...this.#unsupported,
    ];
  }

  /** Applies the first configuration. */
  async start(config: LoadedConfig): Promise<void> {
    await this.#apply(config);
    this.#started.resolve();
  }

  /** Reloads run one at a time, and not before the node has started. Rejects with CodedError. */
  reload({ isAutomatic = false }: { isAutomatic?: boolean } = {}): Promise<void> {
    const done = this.#reloading.then(() => this.#reload(isAutomatic));
    // The caller gets the failure, which must not block the next reload.
    this.#reloading = done.catch(() => undefined);
    return done;
  }

  async #reload(isAutomatic: boolean): Promise<void> {
    const { source, log, onReload } = this.#deps;
    const file = source.paths.prometheus;
    if (this.#isStopped) throw new CodedError('unavailable', 'the node is stopping');
    log.info({ file }, 'Loading configuration file');
    try {
      await this.#apply(await this.#load(isAutomatic));
      log.info({ file }, 'configuration loaded');
      onReload?.(true);
    } catch (error) {
      this.#isLastReloadGood = false;
      this.#failure = errorText(error).slice(0, failureLengthMax);
      onReload?.(false);
      log.error(
        { file, err: errorText(error) },
        'Failed to reload the configuration; keeping the previous one',
      );
      throw error;
    }
  }

  async #load(isAutomatic: boolean): Promise<LoadedConfig> {
    const { source } = this.#deps;
    try {
      return await source.load({ isAutomatic });
    } catch (cause) {
      throw new CodedError(
        'config_reload',
        `couldn't load configuration (--config.file=${quoteGo(source.paths.prometheus)}): ${reasonOf(cause)}`,
        { cause },
      );
    }
  }

  async #apply(config: LoadedConfig): Promise<void> {
    const { source, apply, clock, log } = this.#deps;
    for (const text of config.notYetEffective) log.warn({}, text);
    try {
      await apply(config);
    } catch (cause) {
      const file = quoteGo(source.paths.prometheus);
      throw new CodedError(
        'config_reload',
        `one or more errors occurred while applying the new configuration (--config.file=${file}): ${errorText(cause)}`,
        { cause },
      );
    }
    this.#isLastReloadGood = true;
    this.#failure = undefined;
    this.#pagesTwice =
      config.alertmanager !== undefined && config.prometheus.alerting.alertmanagers.length > 0;
    if (this.#pagesTwice)
      log.warn({ code: twoPaths.code }, `${twoPaths.message}. ${problemKinds[twoPaths.code].remedy}`);
    this.#warnings = config.notYetEffective;
    // The rest still runs: under an operator, one team's job must not block the reloads of all others.
    this.#unsupported = unsupportedDiscovery(config.prometheus).map(({ message }) => ({
      code: 'discovery_unsupported',
      severity: 'error',
      message,
    }));
    for (const { code, message } of this.#unsupported) log.error({ code }, message);
    this.#lastConfigMs = clock.nowMs();
  }

  /**
   * Checks the files every `intervalMs`, and reloads if one has changed or the last reload failed. 0 disables
   * this.
   */
  watch(intervalMs: number): void {
    if (intervalMs <= 0 || this.#isStopped) return;
    this.#timer = repeat(this.#deps.clock, Math.max(lookIntervalMsMin, intervalMs), () =>
      this.#look().catch((error: unknown) =>
        this.#deps.log.error(
          { err: errorText(error) },
          'Failed to check the configuration files for changes',
        ),
      ),
    );
  }

  async #look(): Promise<void> {
    const { source, log } = this.#deps;
    await this.#reloading;
    if (this.#isLastReloadGood && !(await source.hasChanged())) return;
    log.info({}, 'configuration file change detected, reloading the configuration');
    // `reload` has logged the error.
    await this.reload({ isAutomatic: true }).catch(() => undefined);
  }

  /** Stops watching and reloading. */
  stop(): void {
    this.#isStopped = true;
    this.#started.resolve();
    this.#timer?.cancel();
  }
}

/** The error on one line, for logs and responses. */
function reasonOf(error: unknown): string {
  if (!(error instanceof ConfigError)) return errorText(error);
  const problems = error.problems.map(
    ({ line, field, message }) => `line ${line}: ${field === '' ? '' : `${field}: `}${message}`,
  );
  return `parsing YAML file ${error.file}: ${problems.join('; ')}`;
}
