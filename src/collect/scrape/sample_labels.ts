/**
 * Turns the labels of a scraped series into the stored ones: adds target labels, resolves collisions by honor_labels,
 * applies metric relabeling and checks limits.
 */

import type { Relabeler } from '../../lib/config/index.ts';
import {
  compareBytes,
  isValidLabelName,
  isValidMetricName,
  Labels,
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
    const labels = this.#relabeler.relabel(this.#withTargetLabels(sortedScraped(pairs)));
    if (labels === undefined || labels.size === 0) return undefined;
    this.#validate(labels);
    this.#checkLimits(labels);
    return labels;
  }

  /**
   * Merges two sorted lists. With honor_labels a scraped label wins, and an empty one removes the target's. Otherwise the target's label
   * wins, and the scraped one is kept as `exported_<name>`.
   */
  #withTargetLabels(scraped: readonly string[]): Labels {
    const target = this.#targetLabels.flat;
    const flat: string[] = [];
    let conflicts: [string, string][] | undefined;
    for (let i = 0, k = 0; i < scraped.length || k < target.length;) {
      const [name, value] = [scraped[i] ?? '', scraped[i + 1] ?? ''];
      let order = i === scraped.length ? 1 : -1;
      if (order < 0 && k < target.length) order = compareBytes(name, target[k] as string);
      if (order > 0 || (order === 0 && !this.#config.honorLabels)) {
        flat.push(target[k] as string, target[k + 1] as string);
        if (order === 0 && value !== '') {
          conflicts ??= [];
          conflicts.push([name, value]);
        }
      } else if (value !== '') flat.push(name, value);
      if (order <= 0) i += 2;
      if (order >= 0) k += 2;
    }
    const labels = Labels.fromSortedFlat(flat);
    return conflicts === undefined ? labels : withExported(labels, conflicts);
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

function withExported(labels: Labels, conflicts: [string, string][]): Labels {
  let result = labels;
  // Shorter names go first, so that `instance` takes exported_instance before a scraped exported_instance moves on.
  for (const [name, value] of conflicts.sort((a, b) => a[0].length - b[0].length)) {
    let renamed = exportedLabelPrefix + name;
    while (result.has(renamed)) renamed = exportedLabelPrefix + renamed;
    result = result.with(renamed, value);
  }
  return result;
}

/** Sorts the labels, and keeps each name once. An empty value wins over any other. Throws when a name occurs twice with a value. */
function sortedScraped(pairs: readonly string[]): readonly string[] {
  let end = 2;
  while (end < pairs.length && compareBytes(pairs[end - 2] as string, pairs[end] as string) < 0) end += 2;
  if (end >= pairs.length) return pairs;
  const places: number[] = [];
  for (let at = 0; at < pairs.length; at += 2) places.push(at);
  places.sort((a, b) => compareBytes(pairs[a] as string, pairs[b] as string));
  const flat: string[] = [];
  let hasValue = false;
  for (const at of places) {
    const [name, value] = [pairs[at] as string, pairs[at + 1] as string];
    if (name !== flat.at(-2)) {
      flat.push(name, value);
      hasValue = false;
    } else if (hasValue && value !== '')
      throw new ScrapeError('series_name', `label name "${name}" is not unique: invalid sample`);
    else flat[flat.length - 1] = '';
    hasValue ||= value !== '';
  }
  return flat;
}
