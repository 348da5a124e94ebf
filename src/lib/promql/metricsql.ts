/** Recognizes what VictoriaMetrics' MetricsQL adds to PromQL, in an expression that failed to parse as PromQL. */

/** The functions and aggregations that only MetricsQL has. */
const functions: ReadonlySet<string> = new Set(
  `aggr_over_time alias any ascent_over_time bitmap_and bitmap_or bitmap_xor bottomk_avg bottomk_last bottomk_max bottomk_median
  bottomk_min buckets_limit changes_prometheus count_eq_over_time count_gt_over_time count_le_over_time count_ne_over_time
  count_values_over_time decreases_over_time default_rollup delta_prometheus deriv_fast descent_over_time distinct
  distinct_over_time drop_common_labels drop_empty_series duration_over_time geomean geomean_over_time histogram
  histogram_over_time histogram_share hoeffding_bound_lower hoeffding_bound_upper ideriv increase_prometheus increase_pure
  increases_over_time integrate interpolate keep_last_value keep_next_value label_copy label_del label_graphite_group
  label_keep label_lowercase label_map label_match label_mismatch label_move label_set label_transform label_uppercase
  label_value labels_equal lag lifetime limit_offset mad median median_over_time mode mode_over_time now outlier_iqr_over_time
  outliers_iqr outliers_mad outliersk prometheus_buckets quantiles quantiles_over_time rand rand_exponential rand_normal
  range_avg range_first range_last range_linear_regression range_mad range_max range_median range_min range_normalize
  range_over_time range_quantile range_stddev range_stdvar range_sum range_trim_outliers range_trim_spikes range_trim_zscore
  range_zscore rate_over_sum rate_prometheus remove_resets rollup rollup_candlestick rollup_delta rollup_deriv rollup_increase
  rollup_rate rollup_scrape_interval ru running_avg running_max running_min running_sum scrape_interval share
  share_eq_over_time share_gt_over_time share_le_over_time smooth_exponential sort_by_label_numeric sort_by_label_numeric_desc
  stale_samples_over_time sum2 sum2_over_time sum_eq_over_time sum_gt_over_time sum_le_over_time tfirst_over_time
  timestamp_with_name timezone_offset tlast_change_over_time tlast_over_time tmax_over_time tmin_over_time topk_avg topk_last
  topk_max topk_median topk_min ttf union zscore zscore_over_time`.split(/\s+/),
);

/** Each is looked for outside of strings and comments. */
const syntaxes: readonly (readonly [RegExp, string])[] = [
  [/^\s*with\s*\(/i, 'WITH templates (write them out, or use recording rules)'],
  [/[\w)\]}]\s+default\s*[\w(-]/i, 'the operator `default` (use `or`)'],
  [/[\w)\]}]\s+if\s*[\s(]/i, 'the operator `if` (use `and`)'],
  [/[\w)\]}]\s+ifnot\s*[\s(]/i, 'the operator `ifnot` (use `unless`)'],
  [/\bkeep_metric_names\b/i, '`keep_metric_names` (copy the name into a label with label_replace())'],
  [/\)\s*limit\s+\d/i, '`limit` after an aggregation (use topk())'],
  [/""\s*or\s+[^{}]*\}/i, '`or` within a selector (write two selectors)'],
  [/(\[|:|\boffset)\s*-?[\d.]+i\b/i, 'a duration in steps (write it as a time)'],
  [/(?<![\w:])[\d.]+([KMGT]i?B?)\b/, 'a number with a suffix such as Ki or M (write it out)'],
  [/(?<![\w:])\d+\.\d+(ms|[smhdwy])\b/, 'a duration with a fraction (write 1h30m for 1.5h)'],
  [/\bgroup_(left|right)\s*\(\s*\*/i, 'group_left(*) (name the labels)'],
];

/** These are valid MetricsQL, but a user of PromQL makes such mistakes too. */
const omissions: readonly (readonly [RegExp, string])[] = [
  [
    /expected type range vector in call to function .* got instant vector/,
    'a function without a range; add one, as in rate(x[5m])',
  ],
  [/ranges only allowed for vector selectors/, 'a range after an expression; write a subquery, as in [5m:]'],
];

/** `error` is the message of the PromQL parser. */
export function metricsqlHint(expr: string, error: string): string | undefined {
  const code = expr.replace(/"(\\.|[^"\\])*"|'(\\.|[^'\\])*'|`[^`]*`|#.*/g, (text) =>
    text.startsWith('#') ? '' : '""',
  );
  const called = new Set(
    Array.from(
      code.matchAll(/(?<![\w:])([a-z]\w*)\s*(?:(?:by|without)\s*)?\(/g),
      ([, name]) => name as string,
    ),
  );
  const found = [
    ...[...called].filter((name) => functions.has(name)).map((name) => `${name}()`),
    ...syntaxes.filter(([pattern]) => pattern.test(code)).map(([, text]) => text),
  ];
  if (found.length > 0)
    return `This is MetricsQL, which Torchring does not implement. It uses ${found.join(' and ')}.`;
  const omission = omissions.find(([pattern]) => pattern.test(error))?.[1];
  return omission && `Only MetricsQL allows ${omission}.`;
}
