/** Expands and parses a dashboard's queries without a server. */
import { errorText } from '../../../lib/base/index.ts';
import { parseExpr, parseSelector, typeOf } from '../../../lib/promql/index.ts';
import {
  allOption,
  builtIns,
  type Panel,
  requestsOf,
  type Variable,
  VariableResolver,
  type VariableSource,
  variablesOf,
} from '../../../server/dashboards/index.ts';

const period = {
  startMs: 1_700_000_000_000,
  endMs: 1_700_003_600_000,
  scrapeIntervalMs: 15_000,
  stepMs: 15_000,
};
/** Beyond this many variables in a panel, the others are only tried as names. */
const variedMax = 6;

async function checkSelector(selector: string): Promise<[]> {
  if (selector !== '') parseSelector(selector);
  return [];
}

const parsingSource: VariableSource = {
  labelNames: checkSelector,
  labelValues: (_, selector) => checkSelector(selector),
  async query(expr) {
    parseExpr(expr);
    return [];
  },
};

function panelErrors(panel: Panel, { values }: VariableResolver): string[] {
  return requestsOf(panel, values, period, 1_000).flatMap(({ refId, expr, stepMs }) => {
    try {
      const type = typeOf(parseExpr(expr));
      const isValid = stepMs === undefined || type === 'vector' || type === 'scalar';
      return isValid
        ? []
        : `invalid query ${refId} (a range query must return an instant vector or a scalar)`;
    } catch (cause) {
      return `invalid query ${refId} (${errorText(cause)})`;
    }
  });
}

/**
 * The errors in the queries of a panel and of its variables, or without a panel in those of all variables. A variable
 * that only a server could fill in may stand for a name or a number, so a query is valid if it parses with either.
 */
export async function queryErrors(all: readonly Variable[], panel?: Panel): Promise<string[]> {
  const variables = panel === undefined ? all : variablesOf(panel, all);
  const queried = variables.filter(({ type }) => type === 'query');
  let fewest: string[] | undefined;
  for (
    let numbers = 0;
    numbers < 2 ** Math.min(variedMax, queried.length) && fewest?.length !== 0;
    numbers++
  ) {
    const chosen = new Map(
      queried.map(({ name, current }, at) => [
        name,
        [(numbers >> at) & 1 ? '1' : (current.find((value) => value !== allOption) ?? 'x')],
      ]),
    );
    const resolver = new VariableResolver(variables, {
      source: parsingSource,
      period,
      fixed: builtIns(period),
      chosen,
    });
    await resolver.resolve(variables.map(({ name }) => name));
    const errors = [
      ...[...resolver.selections].flatMap(([name, { error }]) =>
        error === undefined ? [] : `invalid variable $${name} (${error})`,
      ),
      ...(panel === undefined ? [] : panelErrors(panel, resolver)),
    ];
    if (fewest === undefined || errors.length < fewest.length) fewest = errors;
  }
  return fewest ?? [];
}
