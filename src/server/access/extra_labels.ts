/**
 * VictoriaMetrics' parameters `extra_label` and `extra_filters[]`, with which a proxy such as vmauth confines its
 * users. They narrow the request's permit, and never widen it.
 */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { errorText } from '../../lib/base/index.ts';
import { AnchoredRegex, isValidLabelName, MatchType, type SeriesScope } from '../../lib/model/index.ts';
import { parseSelector } from '../../lib/promql/index.ts';
import { grantPermit, Params, type Permit, permitOf, plainError, type RouteAccess } from '../api/index.ts';
import { Denial } from './denial.ts';

/** Every series is tested against each selector, and this thread compiles their regular expressions. */
const selectorsMax = 1_000;
const lengthMax = 64 * 1024;

type Label = readonly [name: string, value: string];

/** Call after `controlAccess`, and before any route is added. */
export function applyExtraLabels(app: FastifyInstance): void {
  // This hook is the first that sees a form in the body.
  app.addHook('preValidation', (request, reply, done) => {
    try {
      narrow(request);
    } catch (error) {
      if (!(error instanceof Denial)) throw error;
      return void plainError(reply, error.status, error.message);
    }
    done();
  });
}

function narrow(request: FastifyRequest): void {
  const { access } = request.routeOptions.config;
  if (request.is404 || access?.role === 'anyone') return;
  const params = Params.of(request);
  if (params.hasMalformed(/^extra_(label|filters)/))
    throw new Denial(
      400,
      'extra_label or extra_filters[] has an invalid URL escape, or an unescaped semicolon',
    );
  const labels = params.all('extra_label');
  // The selectors of one list are alternatives. A client must not add one to the proxy's by another name or in the body.
  const lists = ['extra_filters[]', 'extra_filters'].flatMap((name) => params.lists(name));
  if (labels.length + lists.length === 0) return;
  if (access?.isScoped !== true || access.isForRules)
    throw new Denial(
      403,
      'this endpoint cannot be limited to some series, so it refuses extra_label and extra_filters[]',
    );
  if ([...labels, ...lists.flat()].join().length > lengthMax)
    throw new Denial(400, `extra_label and extra_filters[] have more than ${lengthMax} characters`);
  const filters = AnchoredRegex.ofRequest(() => lists.map((list) => list.map(filterOf)));
  grantPermit(request, narrowed(permitOf(request), access, labels.map(labelOf), filters));
}

function narrowed(permit: Permit, { role }: RouteAccess, labels: Label[], filters: SeriesScope[]): Permit {
  const selector = labels.map(([name, value]) => ({ type: MatchType.Equal, name, value }));
  // A writer's series have the labels once they are set, and its metadata belongs to that scope.
  const scope = intersection(permit.scope, [[selector], ...filters]);
  if (role !== 'writer') return { ...permit, scope };
  const values = new Map(permit.tenant && [[permit.tenant.label, permit.tenant.value]]);
  for (const [name, value] of labels) {
    if (name.startsWith('__')) throw new Denial(400, `extra_label cannot set the reserved label ${name}`);
    if (values.getOrInsert(name, value) !== value)
      throw new Denial(
        400,
        `extra_label and the request's tenant must give the label ${name} only one value`,
      );
  }
  const extraLabels = [...new Map(labels)];
  return { ...permit, scope, ...(labels.length > 0 && { extraLabels }) };
}

/** Undefined for all series. */
function intersection(own: SeriesScope | undefined, others: readonly SeriesScope[]): SeriesScope | undefined {
  let scope = own ?? [[]];
  for (const other of others) {
    if (other.length > 1 && scope.length * other.length > selectorsMax)
      throw new Denial(
        400,
        `extra_filters[] and the user's selectors give more than ${selectorsMax} combinations`,
      );
    scope = scope.flatMap((selector) => other.map((more) => [...selector, ...more]));
  }
  return scope.some(({ length }) => length === 0) ? undefined : scope;
}

function labelOf(text: string): Label {
  const [, name = '', value = ''] = /^(.*?)=(.*)$/s.exec(text) ?? [];
  if (isValidLabelName(name)) return [name, value];
  throw new Denial(400, `invalid parameter "extra_label": expected NAME=VALUE, got ${JSON.stringify(text)}`);
}

function filterOf(text: string): SeriesScope[number] {
  try {
    return parseSelector(text, { emptyAllowed: true }).map(({ type, name, value }) => ({
      type,
      name,
      value,
    }));
  } catch (error) {
    throw new Denial(400, `invalid parameter "extra_filters[]": ${errorText(error)}`);
  }
}
