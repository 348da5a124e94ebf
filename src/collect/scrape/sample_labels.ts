/**
 * Turns the labels of a scraped series into the stored ones: adds target labels, resolves collisions by honor_labels,
 * applies metric relabeling and checks limits.
 */

import type { Relabeler } from '../../lib/config/index.ts';
import {
  isValidLabelName,
  isValidMetricName,
  type Labels,
  LabelsBuilder,
  quoteGo,
  seriesSizeFault,
} from '../../lib/model/index.ts';
import type { ScrapeConfig } from './config_types.ts';
import { ScrapeError } from './errors.ts';

const exportedLabelPrefix = 'exported_';
const excerptLengthMax = 50;

export class SampleLabeler {
  readonly #config: ScrapeConfig;
  /** Read through `flat`, because iterating over `Labels` would allocate a pair for each label of each series. */
  readonly #targetLabels: Labels;
  readonly #relabeler: Relabeler;

  constructor(config: ScrapeConfig, targetLabels: Labels, relabeler: Relabeler) {
    this.#config = config;
    this.#targetLabels = targetLabels;
    this.#relabeler = relabeler;
  }

  /**
   * `pairs` as ExpositionSink.define gets them. Undefined: dropped by relabeling. Throws ScrapeError when the
   * result is no valid series or beyond a label limit.
   */
  resolve(pairs: readonly string[]): Labels | undefined {
    const builder = this.#config.honorLabels ? this.#honored(pairs) : this.#renamed(pairs);
    if (!this.#relabeler.apply(builder)) return undefined;
    const labels = builder.labels();
    if (labels.size === 0) return undefined;
    this.#validate(labels);
    this.#checkLimits(labels);
    return labels;
  }

  /** The scraped label wins; an empty scraped value removes the target's label. */
  #honored(pairs: readonly string[]): LabelsBuilder {
    const builder = scrapedBuilder(pairs);
    const exposed = new Set<string>();
    for (let i = 0; i < pairs.length; i += 2) exposed.add(pairs[i] as string);
    const { flat } = this.#targetLabels;
    for (let i = 0; i < flat.length; i += 2) {
      const name = flat[i] as string;
      if (!exposed.has(name)) builder.set(name, flat[i + 1] as string);
    }
    return builder;
  }

  /** The target's label wins; a scraped one of that name is kept as `exported_<name>`. */
  #renamed(pairs: readonly string[]): LabelsBuilder {
    const builder = scrapedBuilder(pairs);
    const conflicts: [string, string][] = [];
    const { flat } = this.#targetLabels;
    for (let i = 0; i < flat.length; i += 2) {
      const name = flat[i] as string;
      const scraped = builder.get(name);
      if (scraped !== '') conflicts.push([name, scraped]);
      builder.set(name, flat[i + 1] as string);
    }
    // Shorter names first, so that `instance` takes exported_instance before a scraped exported_instance moves on.
    conflicts.sort((a, b) => a[0].length - b[0].length);
    for (const [name, value] of conflicts) {
      let renamed = exportedLabelPrefix + name;
      while (builder.get(renamed) !== '') renamed = exportedLabelPrefix + renamed;
      builder.set(renamed, value);
    }
    return builder;
  }

  #validate(labels: Labels): void {
    const scheme = this.#config.metricNameValidationScheme;
    const metric = labels.metricName;
    const fault = seriesSizeFault(labels.flat);
    if (fault !== undefined)
      throw new ScrapeError('label_limit', `${fault} (metric: ${metric.slice(0, excerptLengthMax)})`);
    if (metric === '') throw new ScrapeError('series_name', 'missing metric name (__name__ label)');
    let isValid = isValidMetricName(metric, scheme);
    const { flat } = labels;
    for (let i = 0; i < flat.length; i += 2)
      isValid &&= isValidLabelName(flat[i] as string, scheme) && (flat[i + 1] as string).isWellFormed();
    if (!isValid) {
      throw new ScrapeError('series_name', `invalid metric name or label names: ${shown(labels)}`);
    }
  }

  #checkLimits(labels: Labels): void {
    const { labelLimit, labelNameLengthLimit, labelValueLengthLimit } = this.#config;
    const metric = labels.metricName.slice(0, excerptLengthMax);
    if (labelLimit > 0 && labels.size > labelLimit) {
      throw new ScrapeError(
        'label_limit',
        `label_limit exceeded (metric: ${metric}, number of labels: ${labels.size}, limit: ${labelLimit})`,
      );
    }
    if (labelNameLengthLimit === 0 && labelValueLengthLimit === 0) return;
    for (const [name, value] of labels) {
      const shown = name.slice(0, excerptLengthMax);
      const nameLength = Buffer.byteLength(name);
      if (labelNameLengthLimit > 0 && nameLength > labelNameLengthLimit) {
        throw new ScrapeError(
          'label_limit',
          `label_name_length_limit exceeded (metric: ${metric}, label name: ${shown}, length: ${nameLength}, limit: ${labelNameLengthLimit})`,
        );
      }
      const valueLength = Buffer.byteLength(value);
      if (labelValueLengthLimit > 0 && valueLength > labelValueLengthLimit) {
        throw new ScrapeError(
          'label_limit',
          `label_value_length_limit exceeded (metric: ${metric}, label name: ${shown}, value: ${quoteGo(value.slice(0, excerptLengthMax))}, length: ${valueLength}, limit: ${labelValueLengthLimit})`,
        );
      }
    }
  }
}

/** All labels in braces, the name among them. */
function shown(labels: Labels): string {
  const quoted = (name: string): string => (isValidLabelName(name, 'legacy') ? name : quoteGo(name));
  return `{${[...labels].map(([name, value]) => `${quoted(name)}=${quoteGo(value)}`).join(', ')}}`;
}

/** Throws when a name occurs twice with a value: no series can have both. An empty value wins over any other. */
function scrapedBuilder(pairs: readonly string[]): LabelsBuilder {
  const builder = new LabelsBuilder();
  let hasEmpty = false;
  for (let i = 0; i < pairs.length; i += 2) {
    const name = pairs[i] as string;
    const value = pairs[i + 1] as string;
    if (value === '') hasEmpty = true;
    else if (builder.get(name) !== '') {
      throw new ScrapeError('series_name', `label name "${name}" is not unique: invalid sample`);
    } else builder.set(name, value);
  }
  if (hasEmpty) {
    for (let i = 0; i < pairs.length; i += 2) if (pairs[i + 1] === '') builder.delete(pairs[i] as string);
  }
  return builder;
}
