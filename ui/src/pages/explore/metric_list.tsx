/** A small graph for each metric of the selection. */
import { Empty, Loaded, Loading } from '../../components/feedback.tsx';
import { Card, ShowMore } from '../../components/layout.tsx';
import { plural } from '../../lib/format.ts';
import { EmptyReason } from '../query/empty_reason.tsx';
import { useAllMetadata } from '../query/use_metadata.ts';
import { MetricGraph } from './metric_graph.tsx';
import { drawingOf, listMetrics, type Metric, measureNames } from './metric_queries.ts';
import { go, type Selection, selectorOfMatchers, useLabels } from './use_selection.ts';

export function MetricList({ selection }: { selection: Selection }) {
  const { matchers, words, grid } = selection;
  const selector = selectorOfMatchers(matchers);
  const names = useLabels(selection, selector, '__name__');
  const metadata = useAllMetadata();
  if (!metadata.isFetched) return <Loading />;
  const isWanted = ({ name, help }: Metric) =>
    words.every((word) => `${name} ${help}`.toLowerCase().includes(word));
  return (
    <Loaded query={names} what="metric names">
      {(all) => {
        const metrics = listMetrics(all, metadata.data?.data).filter(isWanted);
        if (metrics.length > 0) return <Metrics metrics={metrics} selection={selection} />;
        return (
          <Card>
            {all.length === 0 && selector ? (
              <EmptyReason expr={selector} times={grid} />
            ) : (
              <Empty title="No metrics">
                {all.length === 0
                  ? 'No series has samples in this range.'
                  : `None of the ${plural(all.length, 'metric')} has these words in its name or help text.`}
              </Empty>
            )}
          </Card>
        );
      }}
    </Loaded>
  );
}

function Metrics({ metrics, selection: { matchers, grid } }: { metrics: Metric[]; selection: Selection }) {
  return (
    <>
      <p className="muted" role="status">
        {plural(metrics.length, 'metric')}. Open one to break it down by label, or drag across a graph to
        select a time.
      </p>
      <div className="graph-grid">
        <ShowMore items={metrics} first={60}>
          {(metric) => (
            <section key={metric.name} className="card graph-card" aria-label={metric.family}>
              <header>
                <button
                  type="button"
                  className="link"
                  title={metric.help}
                  onClick={() => go({ metric: metric.name })}
                >
                  <code>{metric.family}</code>
                </button>
                <small className="muted">{measureNames[metric.measures[0]]}</small>
              </header>
              <MetricGraph drawing={drawingOf(metric, metric.measures[0], matchers)} grid={grid} />
            </section>
          )}
        </ShowMore>
      </div>
    </>
  );
}
