/** What the targets of one job share in a worker: the configuration, compiled, and the HTTP client. */

import {
  type FailureLog,
  type HttpClient,
  type JobAdmission,
  populateTarget,
  Relabeler,
  type ScrapeConfig,
  type Target,
} from '../../collect/scrape/index.ts';
import type { Labels } from '../../lib/model/index.ts';

export class ScrapePool {
  readonly config: ScrapeConfig;
  readonly client: HttpClient;
  readonly admission: JobAdmission;
  readonly metricRelabeler: Relabeler;
  /** Opened anew with every configuration. */
  failureLog: FailureLog | undefined;
  /** A replaced pool keeps its client until the last of them has stopped. */
  actors = 0;
  readonly #relabeler: Relabeler;

  constructor(config: ScrapeConfig, client: HttpClient, admission: JobAdmission) {
    this.admission = admission;
    this.config = config;
    this.client = client;
    const scheme = config.metricNameValidationScheme;
    this.#relabeler = new Relabeler(config.relabelConfigs, scheme);
    this.metricRelabeler = new Relabeler(config.metricRelabelConfigs, scheme);
  }

  /** Undefined if the target is dropped or invalid. */
  targetOf(discovered: Labels): Target | undefined {
    const outcome = populateTarget(discovered, this.config, this.#relabeler);
    return outcome.kind === 'target' ? outcome : undefined;
  }
}
