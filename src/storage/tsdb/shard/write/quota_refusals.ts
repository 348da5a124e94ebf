/** The messages of the series limits. */
import { compileScope, type Labels, MatchType, metricNameLabel } from '../../../../lib/model/index.ts';
import { NewValues } from './new_values.ts';
import { churnBound, type Group } from './quota_groups.ts';
import { labelText, metricText, type Refusal } from './refusals.ts';

/** A batch records at most this many sources, to name the cause of its refusals. */
const sourcesMax = 32;

/** The worker's allowance is used up, but the group may be below its limit. */
export const whileDividing: Refusal = () =>
  'new series have to wait a few seconds, while the nodes divide a series limit among themselves';

/** The series that limits have refused in one batch. A message names only those, since other tenants' may be in the same group. */
export class RefusedSeries {
  readonly #sources = new Map<string, { job: string; metric: string; refused: number; values: NewValues }>();

  add(labels: Labels, group: Group, share: number): Refusal {
    const [job, metric] = [labels.get('job'), labels.get(metricNameLabel)];
    const key = `${job}\0${metric}`;
    const source = this.#sources.get(key) ?? { job, metric, refused: 0, values: new NewValues() };
    if (this.#sources.size < sourcesMax) this.#sources.set(key, source);
    source.refused++;
    source.values.add(labels);
    return () => {
      const most = [...this.#sources.values()].reduce((a, b) => (b.refused > a.refused ? b : a), source);
      const { limit, largestInCluster: [largest, series] = [undefined, (limit.maxSeries * share) / 2] } =
        group;
      const isChurn = limit.boundsChurnOf !== undefined;
      const cause =
        isChurn || most.metric === largest || most.refused > series
          ? `${metricText(most.metric, most.job)} has the most of them${labelText(most)}`
          : `no room is left for ${metricText(most.metric, most.job)}${labelText(most)}; the Usage page shows the largest metric`;
      const own = limit.per.map((name) => ({ type: MatchType.Equal, name, value: labels.get(name) }));
      const selector = compileScope([[...limit.match, ...own]])
        .flat()
        .join(', ');
      const used = isChurn
        ? `Series are replaced too fast: the ${limit.maxSeries} new series in ${churnBound.minutes} minutes`
        : `The ${limit.maxSeries} series`;
      return (
        `new series refused because of a series limit: ${cause}. ${used} for {${selector}} are used up. ` +
        'Drop the metric or the label with metric_relabel_configs or in the sender, or raise max_series'
      );
    };
  }
}
