/** The text of /api/v1/openapi.yaml. */
import { stringify } from 'yaml';
import { type Parameter, type Route, routes } from './routes.ts';
import { fields, listOf, named, oneOfTexts, type Schema, schemas, text } from './schemas.ts';

const content = (types: readonly string[], schema?: Schema): object =>
  Object.fromEntries(types.map((type) => [type, schema === undefined ? {} : { schema }]));

const json = (description: string, schema: Schema): object => ({
  description,
  content: content(['application/json'], schema),
});

function responses({ returns }: Route): object {
  const failure = {
    default: json(
      'The request failed. Remote write, remote read and OTLP use their own formats.',
      named('Error'),
    ),
  };
  if (returns === undefined) return { 204: { description: 'The request succeeded.' }, ...failure };
  if (Array.isArray(returns))
    return { 200: { description: 'The result.', content: content(returns) }, ...failure };
  const envelope = fields(
    { status: oneOfTexts('success'), data: returns as Schema },
    { warnings: listOf(text), infos: listOf(text) },
  );
  return {
    200: json('The result. A warning that starts with "incomplete answer:" says what is missing.', envelope),
    ...failure,
  };
}

function form(parameters: readonly Parameter[]): object {
  const schema = {
    type: 'object',
    required: parameters.filter(({ required }) => required).map(({ name }) => name),
    properties: Object.fromEntries(
      parameters.map(({ name, description, schema }) => [name, { ...schema, description }]),
    ),
  };
  return { content: content(['application/x-www-form-urlencoded', 'multipart/form-data'], schema) };
}

function operation(route: Route, method: string): object {
  const { path, summary, parameters = [], takes } = route;
  const placed = parameters.map((one) => ({ ...one, in: path.includes(`{${one.name}}`) ? 'path' : 'query' }));
  return {
    operationId: method + path.replaceAll(/\W+/g, '_'),
    summary,
    ...(parameters.length > 0 &&
      (method === 'get' ? { parameters: placed } : { requestBody: form(parameters) })),
    ...(takes !== undefined && { requestBody: { required: true, content: content(takes) } }),
    responses: responses(route),
  };
}

/** The document uses nothing that differs between OpenAPI 3.1 and 3.2. */
export function openApiYaml(openapi: '3.1.0' | '3.2.0', apiVersion: string): string {
  const paths = routes.map((route) => [
    route.path,
    Object.fromEntries((route.methods ?? ['get']).map((method) => [method, operation(route, method)])),
  ]);
  const document = {
    openapi,
    info: { title: "Torchring's Prometheus API", version: apiVersion },
    // Relative to this document, so that it holds behind a route prefix or a proxy.
    servers: [{ url: '.' }],
    paths: Object.fromEntries(paths),
    components: { schemas },
  };
  return stringify(document, { aliasDuplicateObjects: false, lineWidth: 0 });
}
